// hyps alerts: shows, changes and tests where the hub sends its alerts.
#include "common/api/settings/alerts.hpp"

#include <fmt/format.h>

#include <iostream>
#include <memory>

#include "common/api/admin/records.hpp"
#include "common/base/printable.hpp"
#include "common/vision/webhook/curl.hpp"
#include "services/cli/cluster/client_connection.hpp"
#include "services/cli/commands/options.hpp"

namespace hyps::cli {
namespace {

struct AlertOptions {
  AlertSettings settings;
  std::set<std::string> named;
  bool tests = false;
};

// The rest of the URL is a secret.
std::string host_of_webhook(const std::string& url) {
  const std::size_t begin = url.find("//") + 2;
  const std::string authority = url.substr(begin, url.find_first_of("/?#", begin) - begin);
  return authority.substr(authority.rfind('@') + 1);
}

Status change_alerts(Client& client, const AlertOptions& options, Records& records) {
  AlertSettings settings = alert_settings(records.texts);
  if (options.named.contains("webhook")) settings = options.settings;
  if (options.named.contains("webhook_format"))
    settings.webhook_format = options.settings.webhook_format;
  if (settings.webhook == "-") std::getline(std::cin, settings.webhook);
  HYPS_CHECK(check(settings));
  if (!settings.has_url() && options.named.contains("webhook_format"))
    return invalid("--webhook-format needs a URL; give one with --webhook");
  return put_record(client, kAlertsRecord, records.texts[kAlertsRecord] = dump(settings));
}

Result<int> run_alerts(const Cli& cli, const AlertOptions& options) {
  HYPS_TRY(const auto client, connect_client(cli, Milliseconds(5000)));
  HYPS_TRY(Records records, fetch_records(*client));
  if (!options.named.empty()) HYPS_CHECK(change_alerts(*client, options, records));
  const std::vector<AlertTarget> targets = alert_targets(records.texts);
  if (targets.empty()) {
    if (options.tests) return invalid("no webhook gets the alerts; set one with --webhook");
    fmt::print("No webhook gets the alerts. Set one with --webhook URL\n");
  }
  for (const AlertTarget& target : targets) {
    fmt::print("Alerts go to {} ({}{})\n", printable(host_of_webhook(target.url)), target.format,
               target.camera.empty() ? "" : ", the webhook of the camera " + target.camera);
    if (!options.tests) continue;
    const webhook::Message message{"hyps", "this is a test", {}, dump({{"event", "test"}})};
    HYPS_CHECK(webhook::send(post_of(message, target.format, target.url)));
    fmt::print("The server accepted the message\n");
  }
  return kOk;
}

}  // namespace

void add_alerts(Cli& cli) {
  auto options = std::make_shared<AlertOptions>();
  const Arguments verb =
      cli.add_verb("alerts", "Choose the webhook that hears of incidents", false);
  add_options(verb, settings_of(options->settings), "", &options->named);
  verb.flag("--test", &options->tests, "Send a test message from this machine");
  cli.when_given(verb, [&cli, options] { return run_alerts(cli, *options); });
}

}  // namespace hyps::cli

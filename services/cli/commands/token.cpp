// hyps token: the tokens with which machines join, and both ends of that exchange.
#include <fmt/format.h>

#include <filesystem>
#include <memory>

#include "common/base/child_process.hpp"
#include "common/cluster/transport/announcement.hpp"
#include "services/cli/cli.hpp"
#include "services/cli/cluster/authority.hpp"
#include "services/cli/install/installed.hpp"
#include "services/cli/joining/admission.hpp"
#include "services/cli/joining/exchange.hpp"
#include "services/cli/joining/tokens.hpp"
#include "services/cli/local/host_names.hpp"
#include "services/cli/output/indented.hpp"
#include "services/cli/output/table.hpp"

namespace hyps::cli {
namespace {

struct TokenOptions {
  std::string folder = kCertificates;
  std::string zone = "safe";
  int hours = kTokenHours;
  std::string host;
  std::string token;
  std::string name;
  int port = kJoinPort;
  int timeout_s = 10;
  bool waits = false;
};

Result<int> print_new_token(const Cli& cli, const TokenOptions& options) {
  const auto zone = enum_named<JoinZone>(options.zone);
  HYPS_TRY(const Token token, create_token(options.folder, zone, options.hours, Moment::now()));
  if (options.folder == kCertificates) HYPS_CHECK(start_join_service());
  const std::string host =
      options.host.empty() ? environment("HYPS_ACCESS_HOST", advertised_host()) : options.host;
  const std::string command = join_command(host, token, zone);
  const nlohmann::json all{
      {"token", token.text()}, {"id", token.id()}, {"zone", options.zone}, {"command", command}};
  fmt::print("{}\n", cli.json() ? indented(all) : command);
  return kOk;
}

Result<int> list_tokens(const Cli& cli, const TokenOptions& options) {
  HYPS_CHECK(policy_of_authority(options.folder));
  const Moment now = Moment::now();
  HYPS_TRY(const auto tokens, valid_tokens(options.folder, now));
  Table table({"ID", "ZONE", "HOURS LEFT"});
  auto all = nlohmann::json::array();
  for (const StoredToken& token : tokens) {
    const std::int64_t left = token.seconds_left(now);
    table.add({token.id(), enum_name(token.zone),
               fmt::format("{:.1f}", static_cast<double>(left) / 3600)});
    all.push_back({{"id", token.id()}, {"zone", token.zone}, {"seconds_left", left}});
  }
  fmt::print("{}", cli.json() ? indented(all) + "\n" : table.text());
  return kOk;
}

Result<int> revoke_token(const Cli& /*cli*/, const TokenOptions& options) {
  HYPS_CHECK(policy_of_authority(options.folder));
  HYPS_CHECK(revoke_tokens(options.folder, options.token));
  fmt::print("Revoked. Machines that have joined keep their certificates.\n");
  return kOk;
}

Result<int> serve_tokens(const Cli& /*cli*/, const TokenOptions& options) {
  HYPS_CHECK(serve_joins(options.folder, options.port, options.waits));
  return kOk;
}

Result<int> fetch_with_token(const Cli& cli, const TokenOptions& options) {
  HYPS_TRY(const auto first, bus::parse_addresses(options.host, kJoinPort));
  if (first.size() != 1) return invalid("name the first machine as HOST or HOST:PORT");
  const std::filesystem::path folder = std::filesystem::absolute(options.folder);
  const auto key_of = [&](const std::string& name) { return folder / name / (name + ".key"); };
  // The claim shows that an earlier command has already begun to fill this folder.
  if (folder != kCertificates && !std::filesystem::exists(folder / kClaimFile)) {
    std::vector<std::string> holders{options.name, gateway_of(options.name)};
    holders.insert(holders.end(), kSharedHolders.begin(), kSharedHolders.end());
    HYPS_CHECK(check_certificate_outputs(folder, holders, {}));
  }
  HYPS_TRY(const JoinZone zone,
           fetch_certificates(
               {.host = first[0].host,
                .port = first[0].port,
                .token = options.token.empty() ? environment("HYPS_TOKEN") : options.token,
                .name = options.name,
                .claim_file = folder / kClaimFile,
                .key_files = {key_of(options.name), key_of(gateway_of(options.name))},
                .timeout = std::chrono::seconds(options.timeout_s)},
               folder));
  const nlohmann::json all{{"name", options.name}, {"zone", zone}};
  fmt::print("{}\n", cli.json() ? indented(all) : std::string(enum_name(zone)));
  return kOk;
}

}  // namespace

void add_token(Cli& cli) {
  auto options = std::make_shared<TokenOptions>();
  const Arguments verb = cli.add_verb("token", "Manage the tokens with which machines join", true);
  verb.require_verb();
  verb.global_options();
  const auto add = [&](const char* name, const char* summary, auto does) {
    Arguments part = verb.verb(name, summary);
    part.option("--folder", &options->folder, "Folder of the certificates").show_default();
    cli.when_given(part, [&cli, options, does] { return does(cli, *options); });
    return part;
  };
  const Arguments creating =
      add("create", "Print a `hyps join` command with a new token", print_new_token);
  creating
      .option("--zone", &options->zone,
              "safe for your own machines, open for devices that must not see images and results, "
              "or control for control nodes")
      .one_of({"safe", "open", "control"})
      .show_default();
  creating.option("--hours", &options->hours, "Validity in hours")
      .between(1, 876'000)
      .show_default();
  creating.option("--host", &options->host,
                  "Name or address to print [$HYPS_ACCESS_HOST, or this machine's]");
  add("list", "List the valid tokens", list_tokens);
  add("revoke", "Revoke a token", revoke_token)
      .option("token", &options->token, "The token, its ID, or `all`")
      .required();

  const Arguments serving = add(
      "serve", "Issue certificates to machines with a token, until none is valid", serve_tokens);
  serving.option("--port", &options->port, "Port to listen on").between(1, 65535).show_default();
  serving.flag("--wait", &options->waits, "Wait for new tokens instead of exiting");

  const Arguments fetching =
      add("fetch", "Only fetch a machine's certificates, and print their zone", fetch_with_token);
  fetching.option("first", &options->host, "HOST[:PORT] of `hyps token serve`").required();
  fetching.option("token", &options->token, "The token [$HYPS_TOKEN]");
  fetching.option("--name", &options->name, "Name of the machine's worker").required();
  fetching.option("--timeout", &options->timeout_s, "Seconds to wait for the first machine")
      .between(0, 86'400)
      .show_default();
}

}  // namespace hyps::cli

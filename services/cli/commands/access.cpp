// hyps access: the passwords of a closed cluster's clients, and the commands that use them.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <memory>

#include "common/api/admin/records.hpp"
#include "services/cli/cli.hpp"
#include "services/cli/cluster/client_connection.hpp"
#include "services/cli/cluster/instructions.hpp"
#include "services/cli/cluster/passwords.hpp"
#include "services/cli/output/indented.hpp"
#include "services/cli/output/table.hpp"

namespace hyps::cli {
namespace {

struct AccessOptions {
  AccessRequest request;
  std::string role;
  std::vector<std::string> models;
};

Result<int> print_text(const Result<std::string>& text) {
  if (!text) return text.error();
  fmt::print("{}", *text);
  return kOk;
}

Result<int> add_access_for(const Cli& cli, AccessOptions options) {
  HYPS_CHECK(
      add_client(options.request.folder, {options.request.name, options.role, options.models}));
  options.request.wants_link = false;
  return print_text(access_instructions(cli, options.request));
}

Result<int> list_access(const Cli& cli, const std::string& folder) {
  HYPS_CHECK(policy_of_authority(folder));
  HYPS_TRY(const ClientPasswords passwords, read_passwords(folder));
  Table table({"NAME", "ROLE", "MODELS"});
  auto all = nlohmann::json::array();
  for (const auto& [name, one] : passwords) {
    table.add({name, one.role,
               one.models.empty() ? "all" : fmt::format("{}", fmt::join(one.models, ", "))});
    all.push_back({{"name", name}, {"role", one.role}, {"models", one.models}});
  }
  return print_text(cli.json() ? indented(all) + "\n" : table.text());
}

// Returns whether the hub had the key.
Result<bool> remove_key_of(const Cli& cli, const std::string& name) {
  HYPS_TRY(const auto hub, connect_client(cli, Milliseconds(5000)));
  HYPS_TRY(const auto records, fetch_records(*hub));
  if (!records.keys.contains(key_of_password(name))) return false;
  HYPS_CHECK(put_record(*hub, kKeyRecords + key_of_password(name), {}));
  return true;
}

// The key is removed also if the password is gone, so that a repeated command finishes the job.
Result<int> revoke_access(const Cli& cli, const AccessRequest& request) {
  const Status revoked = revoke_client(request.folder, request.name);
  if (!revoked && revoked.error().kind != ErrorKind::not_found) return revoked.error();
  const auto had_key = remove_key_of(cli, request.name);
  if (!revoked && !(had_key && *had_key)) return revoked.error();
  if (!had_key) {
    return had_key.error().about(
        request.name +
        " has lost MQTT, but may still use the HTTP API until you repeat this command");
  }
  fmt::print("{} no longer has access\n", request.name);
  return kOk;
}

}  // namespace

void add_access(Cli& cli) {
  auto options = std::make_shared<AccessOptions>();
  AccessRequest& request = options->request;
  const Arguments verb = cli.add_verb(
      "access", "Print the commands and the link for clients, or manage their passwords", true);
  verb.global_options();
  verb.option("--folder", &request.folder, "Folder of the certificate authority").show_default();
  verb.option("--host", &request.host,
              "Name or address to print [$HYPS_ACCESS_HOST, or the cluster's]");
  verb.option("--port", &request.port, "MQTT port to print [$HYPS_ACCESS_PORT, or the broker's]")
      .between(1, 65535);
  verb.option("--http-port", &request.http_port,
              "HTTP port to print [$HYPS_ACCESS_HTTP_PORT, or 32168]")
      .between(1, 65535);
  verb.option("--image", &request.image, "Image file to print").show_default();
  verb.option("--cafile", &request.authority_file, "Path of ca.crt to print, if clients need TLS");
  cli.when_given(
      verb, [&cli, options] { return print_text(access_instructions(cli, options->request)); });

  const Arguments adding =
      verb.verb("add", "Give a client a password of its own, or print it again");
  adding
      .option("name", &request.name,
              "The client's name. `anonymous` admits clients without a password")
      .required();
  adding.option("--as", &options->role, "Role [home-assistant for that name, and otherwise user]")
      .one_of({"user", "home-assistant", "guest", "operator"});
  adding.option("--model", &options->models, "Restrict a user to this model (repeatable)")
      .one_at_a_time();
  cli.when_given(adding, [&cli, options] { return add_access_for(cli, *options); });

  const Arguments revoking = verb.verb("revoke", "Revoke a password, and disconnect its clients");
  revoking.option("name", &request.name, "The client's name").required();
  cli.when_given(revoking, [&cli, options] { return revoke_access(cli, options->request); });
  cli.when_given(verb.verb("list", "List the clients that have a password"),
                 [&cli, options] { return list_access(cli, options->request.folder); });
  cli.when_given(
      verb.verb("exposed", "List what others could read or add while the cluster was open"),
      [&cli] { return print_text(exposed_secrets(cli)); });
}

}  // namespace hyps::cli

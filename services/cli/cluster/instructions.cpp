#include "services/cli/cluster/instructions.hpp"

#include <fmt/format.h>

#include "common/api/admin/login_link.hpp"
#include "common/api/admin/records.hpp"
#include "common/api/replies/codec.hpp"
#include "common/base/child_process.hpp"
#include "common/base/shell_word.hpp"
#include "common/base/text.hpp"
#include "common/vision/video/address.hpp"
#include "services/cli/cluster/client_connection.hpp"
#include "services/cli/cluster/passwords.hpp"
#include "services/cli/local/host_names.hpp"
#include "services/cli/local/listeners.hpp"
#include "services/cli/output/indented.hpp"

namespace hyps::cli {
namespace {

constexpr Milliseconds kHubTimeout{5000};

struct Access {
  AccessRequest request;
  ClientPassword client;
  bool has_tls;
  bool follows_leader;
  std::string model = "shapes";
  std::string link = {};
  std::string problem = {};  // Why the hub could not be asked.

  [[nodiscard]] bool is_anonymous() const { return request.name == certs::kAnonymous; }
  [[nodiscard]] bool has_key() const { return !is_anonymous() && client.role != "guest"; }
  [[nodiscard]] std::string site() const {
    const bool is_ipv6 = request.host.find(':') != std::string::npos;
    return fmt::format("http{}://{}:{}", has_tls ? "s" : "",
                       is_ipv6 ? "[" + request.host + "]" : request.host, request.http_port);
  }
};

Status store_keys(Client& hub, const ClientPasswords& passwords) {
  HYPS_TRY(const auto records, fetch_records(hub));
  for (const auto& [name, one] : passwords) {
    if (name == certs::kAnonymous || one.role == "guest") continue;
    const std::string record = kKeyRecords + key_of_password(name);
    const std::string key = dump(ApiKey{hash_of_secret(one.password), one.models});
    const auto stored = records.texts.find(record);
    if (stored == records.texts.end() || stored->second != key)
      HYPS_CHECK(put_record(hub, record, key));
  }
  return {};
}

// An installation notes an address here that this machine cannot find, such as a floating one.
std::string noted_host(const std::string& folder) {
  const auto text = read_text_file(folder + "/hyps-access/host", 256);
  return text ? text->substr(0, text->find('\n')) : "";
}

// Only the leading control node serves clients. The result is empty for a single hub.
Result<std::string> host_of_leader(Client& hub) {
  HYPS_TRY(const auto status, reply::ask<reply::ClusterStatus>(hub, {}, kHubTimeout));
  const reply::Control control = status.control.value_or(reply::Control());
  const auto leader = std::ranges::find(control.nodes, control.leader, &reply::ControlNode::name);
  return leader == control.nodes.end() ? std::string() : leader->host;
}

Status ask_hub(const Cli& cli, const ClientPasswords& passwords, Access& access) {
  HYPS_TRY(const auto hub, connect_client(cli, kHubTimeout));
  HYPS_CHECK(store_keys(*hub, passwords));
  HYPS_TRY(const auto models, reply::list<reply::Model>(*hub, {}, kHubTimeout));
  if (!models.empty() && std::ranges::count(models, access.model, &reply::Model::name) == 0)
    access.model = models.front().name;
  if (access.follows_leader) {
    HYPS_TRY(const std::string leader, host_of_leader(*hub));
    if (!leader.empty()) access.request.host = leader;
  }
  if (!access.request.wants_link) return {};
  HYPS_TRY(const auto authority, certs::key_digest_in(access.request.folder + "/ca.crt"));
  HYPS_TRY(const std::string token, create_login_link(*hub, authority));
  access.link = access.site() + "/#login=" + token;
  return {};
}

std::string fields_text(const Access& access) {
  const AccessRequest& request = access.request;
  return fmt::format(
      "In Home Assistant, add the integration MQTT with these settings:\n"
      "  Broker     {}\n  Port       {}\n  Username   {}\n  Password   {}\n{}",
      request.host, request.port, request.name, access.client.password,
      access.has_tls
          ? fmt::format("  Custom CA  {}, under Other settings\n", request.authority_file)
          : "");
}

std::string commands_text(const Access& access) {
  const AccessRequest& request = access.request;
  const std::string& password = access.client.password;
  const std::string authority = shell_word(request.authority_file);
  std::string connection = fmt::format("-V 5 -h {} -p {}", shell_word(request.host), request.port);
  if (access.has_tls) connection += " --cafile " + authority;
  std::string text = "Clients need no password.\n";
  if (!access.is_anonymous()) {
    connection += fmt::format(" -u {} -P {}", request.name, password);
    text = fmt::format("Clients log in as {}, with the password {}\n", request.name, password);
  }
  if (access.client.role == "guest")
    return text + fmt::format("  mosquitto_sub {} -t hyps/status\n", connection);
  text += fmt::format(
      "Watch the results in one terminal, and send an image in another:\n"
      "  mosquitto_sub {0} -t hyps/{1}/output -q 1 -c -i {2}-results\n"
      "  mosquitto_pub {0} -t hyps/{1}/input -q 1 -f {3}\n",
      connection, access.model, request.name == certs::kSharedUser ? "hyps" : request.name,
      shell_word(request.image));
  if (!access.has_key() || !access.problem.empty()) return text;
  return text + fmt::format(
                    "The password is also a key for the HTTP API:\n  curl {}-u {}:{} --data-binary "
                    "{} {}\n",
                    access.has_tls ? "--cacert " + authority + " " : "", request.name, password,
                    shell_word("@" + request.image),
                    shell_word(fmt::format("{}/v1/models/{}/infer", access.site(), access.model)));
}

std::string text_of(const Access& access) {
  std::string text;
  if (!access.link.empty())
    text = fmt::format("Dashboard: {}\nThe link logs one browser in, and expires after a day.\n\n",
                       access.link);
  text += access.client.role == "home-assistant" ? fields_text(access) : commands_text(access);
  if (access.problem.empty()) return text;
  return text +
         fmt::format(
             "\nThe dashboard and the HTTP API need the hub, so repeat this command later: {}\n",
             access.problem);
}

nlohmann::json json_of(const Access& access) {
  return {{"name", access.request.name},
          {"password", access.is_anonymous() ? "" : access.client.password},
          {"role", access.client.role},
          {"host", access.request.host},
          {"port", access.request.port},
          {"tls", access.has_tls},
          {"link", access.link},
          {"problem", access.problem}};
}

int port_from(const char* variable, int otherwise) {
  const long port = std::strtol(environment(variable).c_str(), nullptr, 10);
  return port > 0 && port <= UINT16_MAX ? static_cast<int>(port) : otherwise;
}

}  // namespace

Result<std::string> access_instructions(const Cli& cli, AccessRequest request) {
  HYPS_TRY(const certs::Policy policy, policy_of_authority(request.folder));
  HYPS_TRY(const ClientPasswords passwords, read_passwords(request.folder));
  if (!passwords.contains(request.name)) {
    return Error{
        ErrorKind::not_found,
        fmt::format("{0} has no password; `hyps access add {0}` creates one", request.name)};
  }
  const bool has_tls = policy.passwords == certs::Passwords::tls;
  if (request.host.empty())
    request.host = environment("HYPS_ACCESS_HOST", noted_host(request.folder));
  const bool follows_leader = request.host.empty();
  if (follows_leader) request.host = advertised_host();
  if (request.port == 0) {
    HYPS_TRY(const int own, broker_port_in(request.folder));
    request.port = port_from("HYPS_ACCESS_PORT", has_tls ? kTlsPasswordPort : own);
  }
  if (request.http_port == 0)
    request.http_port = port_from("HYPS_ACCESS_HTTP_PORT", kDefaultHttpPort);
  if (request.authority_file.empty()) request.authority_file = request.folder + "/ca.crt";
  Access access{request, passwords.at(request.name), has_tls, follows_leader};
  if (const Status asked = ask_hub(cli, passwords, access); !asked)
    access.problem = asked.error().message;
  if (!access.client.models.empty()) access.model = access.client.models.front();
  return cli.json() ? indented(json_of(access)) + "\n" : text_of(access);
}

Result<std::string> exposed_secrets(const Cli& cli) {
  HYPS_TRY(const auto hub, connect_client(cli, kHubTimeout));
  HYPS_TRY(const auto records, fetch_records(*hub));
  std::string secrets;
  for (const auto& [name, camera] : records.cameras) {
    if (camera.url.find("://") != std::string::npos)
      secrets += fmt::format("  the address and password of the camera {}, at {}\n", name,
                             video::redacted(camera.url));
    if (!camera.webhook.empty())
      secrets += fmt::format("  the token in the webhook of the camera {}, at {}\n", name,
                             video::redacted(camera.webhook));
  }
  std::string additions;
  for (const auto& [name, camera] : records.cameras)
    additions += fmt::format("  the camera {}\n", name);
  for (const auto& [name, accelerator] : records.accelerators)
    additions += fmt::format("  the accelerator {}, at {}\n", name, accelerator.address);
  for (const auto& [name, key] : records.keys) {
    if (!name.starts_with(key_of_password(""))) additions += fmt::format("  the key {}\n", name);
  }
  if (!secrets.empty())
    secrets.insert(
        0, "While the cluster was open, anybody on the network could read these. Change them:\n");
  if (!additions.empty())
    additions.insert(0, "Anybody could also have added these. Remove those that are not yours:\n");
  return secrets + additions;
}

}  // namespace hyps::cli

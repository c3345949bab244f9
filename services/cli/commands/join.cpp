// hyps join: adds this machine's worker to a cluster that `hyps init` made elsewhere.
#include <fmt/format.h>

#include <filesystem>
#include <memory>

#include "common/base/file.hpp"
#include "common/cluster/security/certs.hpp"
#include "common/cluster/transport/announcement.hpp"
#include "services/cli/cli.hpp"
#include "services/cli/cluster/authority.hpp"
#include "services/cli/cluster/client_connection.hpp"
#include "services/cli/install/control_node.hpp"
#include "services/cli/install/credentials.hpp"
#include "services/cli/install/installed.hpp"
#include "services/cli/install/ports.hpp"
#include "services/cli/joining/admission.hpp"
#include "services/cli/joining/exchange.hpp"
#include "services/cli/local/host_names.hpp"
#include "services/cli/local/listeners.hpp"

namespace hyps::cli {

namespace {

namespace fs = std::filesystem;

struct JoinOptions {
  std::string first;
  std::string token;
  std::string name;
  std::string identity;
  std::string gateway_identity;
  int token_port = kJoinPort;
  bool safe = false;
  bool control = false;
};

// Sets the options' folders to the certificates that the token yields.
Status redeem_token(JoinOptions& options, const std::string& host, const fs::path& folder) {
  HYPS_TRY(const std::string name, own_worker_name(options.name));
  const std::string gateway = gateway_of(name);
  HYPS_TRY(
      const JoinZone zone,
      fetch_certificates({.host = host,
                          .port = options.token_port,
                          .token = options.token,
                          .name = name,
                          .zone = options.control ? JoinZone::control
                                  : options.safe  ? JoinZone::safe
                                                  : JoinZone::open,
                          .claim_file = fs::path(kSettings) / kClaimFile,
                          .key_files = {fs::path(kCertificates) / name / (name + ".key"),
                                        fs::path(kGatewayFolder) / gateway / (gateway + ".key")}},
                         folder));
  options.safe = zone != JoinZone::open;
  options.identity = folder / name;
  if (options.safe) options.gateway_identity = folder / gateway;
  return {};
}

// Sets them to the certificates from this machine's previous join.
Status reuse_certificates(JoinOptions& options) {
  HYPS_TRY(const std::string name, own_worker_name(options.name));
  if (!has_own_file(name)) {
    return invalid("this machine has no certificate for the name " + name +
                   ". Run `sudo hyps token create` on the first machine, and then the command "
                   "that it prints here");
  }
  options.identity = fs::path(kCertificates) / name;
  options.safe = options.safe || setting_of("worker", "zone") == "safe";
  const fs::path gateway = fs::path(kGatewayFolder) / gateway_of(name);
  if (options.safe && options.gateway_identity.empty() && fs::exists(gateway))
    options.gateway_identity = gateway;
  return {};
}

// Returns whether this machine is a working control node of that cluster already.
Result<bool> check_control_cluster(const Cli& cli) {
  HYPS_TRY(const auto client, connect_client(cli, Milliseconds(5000)));
  HYPS_TRY(const auto status, reply::ask<reply::ClusterStatus>(*client, {}, Milliseconds(5000)));
  if (!is_control_node()) return false;
  const std::string state = control_node_state(status, own_control_name());
  if (state.empty() && runs_here("hub")) {
    return invalid(
        "this machine is a control node that this cluster does not list; run `sudo hyps leave` "
        "first");
  }
  return !state.empty() && state != "offline";
}

Settings joined_settings(const bus::Address& first, const fs::path& certificate,
                         const std::string& name) {
  return connection_settings(first.host, first.port, certificate, {{"id", name}});
}

Service joined_worker(const JoinOptions& options, const bus::Address& first,
                      const std::string& name, Settings defaults) {
  Settings settings = joined_settings(first, own_certificate_of(name), name);
  settings.emplace_back("zone", options.safe ? "safe" : "open");
  return {"worker", std::move(settings), std::move(defaults)};
}

Result<int> join_as_control_node(Cli& cli, const JoinOptions& options, const bus::Address& first,
                                 const fs::path& identity) {
  const fs::path copy = identity.parent_path();
  if (!fs::exists(copy / certs::kPolicyFile)) {
    return invalid(
        "a control node needs more certificates; run `sudo hyps token create --zone control` on "
        "the first machine, and then the command that it prints here");
  }
  HYPS_TRY(const certs::Policy policy, certs::read_policy(copy));
  HYPS_CHECK(check_own_ports(policy.passwords == certs::Passwords::tls, /*serves_joins=*/false));
  act_as(copy / "operator/operator.crt");
  HYPS_TRY(const bool is_member, check_control_cluster(cli));
  HYPS_CHECK(set_other_authority_aside(identity));
  HYPS_TRY(const bool has_new_certificate, install_cluster_certificates(copy));
  HYPS_CHECK(install_identity(identity, kCertificates));
  const std::string name = identity.filename();
  const std::string node = is_member ? own_control_name() : name;
  if (!is_member) HYPS_CHECK(set_store_aside());
  HYPS_TRY(const OwnBroker broker, close_broker(cli, name, {}));
  Startup startup{control_services(broker, {{"control_join", first.text()},
                                            {"control_name", node},
                                            {"control_page_port", own_page_port().value_or(0)}}),
                  name, broker.is_new || has_new_certificate || !options.token.empty()};
  startup.services.push_back(joined_worker(options, first, name, control_worker_defaults()));
  if (!options.gateway_identity.empty()) {
    HYPS_TRY(const fs::path gateway, install_identity(options.gateway_identity, kGatewayFolder));
    startup.services.push_back(serving_gateway(broker, gateway, name));
  }
  std::string redundancy;
  startup.wait_first = [&]() -> Status {
    HYPS_TRY(redundancy, wait_for_control_node(cli, node));
    return {};
  };
  startup.welcome = [&] { return node + " is a control node.\n" + redundancy; };
  return run_services(cli, startup);
}

Result<int> join_as_worker(Cli& cli, const JoinOptions& options, const bus::Address& first,
                           const fs::path& identity) {
  const std::string name = identity.filename();
  act_as(identity / (name + ".crt"));
  if (const auto client = connect_client(cli, Milliseconds(5000)); !client)
    return Error{client.error().kind, client.error().message + "; nothing was changed here"};
  if (is_ipv4_address(first.host) && !first.host.starts_with("127.")) {
    fmt::print(stderr,
               "This worker loses the cluster if the address {} changes. Reserve it in your "
               "router, or join by host name, such as hub.local.\n",
               first.host);
  }
  HYPS_CHECK(set_other_authority_aside(identity));
  HYPS_CHECK(install_identity(identity, kCertificates));
  Startup startup{{joined_worker(options, first, name, {{"cache_dir", "/var/lib/hyps/worker"}})},
                  name,
                  !options.token.empty()};
  if (options.gateway_identity.empty()) {
    HYPS_CHECK(stop_service("gateway"));
    forget_operator();
    if (options.safe)
      fmt::print(stderr, "To read cameras on this machine, add --gateway-identity.\n");
  } else {
    HYPS_TRY(const fs::path gateway, install_identity(options.gateway_identity, kGatewayFolder));
    Settings settings = joined_settings(first, gateway, name);
    // A port that was opened for another cluster must not expose this one.
    if (setting_of("gateway", "broker_host") != first.host) settings.emplace_back("http_port", 0);
    startup.services.push_back({"gateway", std::move(settings), {{"http_port", 0}}});
    HYPS_CHECK(share_gateways_operator(gateway));
  }
  startup.welcome = [&] {
    return fmt::format("{} is in the cluster of {}, in the {} zone.\n", name, first.host,
                       options.safe ? "safe" : "open");
  };
  return run_services(cli, startup);
}

Result<int> join(Cli& cli, JoinOptions options) {
  HYPS_CHECK(check_installed());
  if (options.control) {
    HYPS_CHECK(check_etcd_installed());
    options.safe = true;
  }
  const bool joins_again = options.control && (is_control_node() || is_joining());
  if (runs_here("hub") && !joins_again)
    return invalid("this machine is the hub of its own cluster; run `sudo hyps leave` first");
  if (!options.gateway_identity.empty() && (!options.safe || options.identity.empty()))
    return invalid("--gateway-identity needs --safe and --identity");
  if (!options.token.empty() && !options.identity.empty())
    return invalid("pass a token or --identity, but not both");
  HYPS_TRY(const auto addresses, bus::parse_addresses(options.first, kCertificatePort));
  if (addresses.empty()) return invalid("name the first machine as HOST or HOST:PORT");
  const bus::Address& first = addresses.front();
  cli.broker = "mqtts://" + first.text();

  const TemporaryFolder fetched("hyps-join");
  if (!options.token.empty()) HYPS_CHECK(redeem_token(options, first.host, fetched.path()));
  if (options.identity.empty()) HYPS_CHECK(reuse_certificates(options));
  HYPS_TRY(const fs::path identity, find_identity(options.identity));
  if (!options.gateway_identity.empty()) HYPS_CHECK(find_identity(options.gateway_identity));
  return options.control ? join_as_control_node(cli, options, first, identity)
                         : join_as_worker(cli, options, first, identity);
}

}  // namespace

void add_join(Cli& cli) {
  auto options = std::make_shared<JoinOptions>();
  const Arguments verb =
      cli.add_verb("join", "Add this machine to a cluster (needs the package and root)", false);
  verb.option("first", &options->first, "HOST[:PORT] of the first machine's broker").required();
  verb.option(
      "token", &options->token,
      "From `hyps init` or `hyps token create`. A machine that has joined before needs none");
  verb.option("--name", &options->name,
              "Name of this machine's worker [host name and end of the serial number]");
  verb.flag("--control", &options->control,
            "Become one of three control nodes, so that the cluster survives the loss of any "
            "machine");
  verb.option("--token-port", &options->token_port, "Port on which the first machine takes tokens")
      .between(1, 65535)
      .show_default();
  verb.option("--identity", &options->identity,
              "This worker's folder from `hyps certs issue`, instead of a token");
  verb.option("--gateway-identity", &options->gateway_identity,
              "With --identity: a folder from `hyps certs issue --as gateway`, to read cameras");
  verb.flag("--safe", &options->safe,
            "With --identity: join the safe zone, whose workers may see images and results");
  cli.when_given(verb, [&cli, options] { return join(cli, *options); });
}

}  // namespace hyps::cli

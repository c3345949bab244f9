// hyps join: adds this machine's worker to a cluster that `hyps init` made elsewhere.
#include <fmt/format.h>

#include <cstdlib>
#include <filesystem>
#include <memory>

#include "services/cli/cli.hpp"
#include "services/cli/cluster/authority.hpp"
#include "services/cli/cluster/client_connection.hpp"
#include "services/cli/install/control_node.hpp"
#include "services/cli/install/installed.hpp"
#include "services/cli/install/listeners.hpp"
#include "services/cli/local/host_names.hpp"

namespace hyps::cli {

namespace {

// The gateway's unit can read this folder, but not the one with the worker's key.
constexpr const char* kGatewayFolder = "/etc/hyps/gateway";

struct JoinOptions {
  std::string first;
  std::string name;
  std::string identity;
  std::string gateway_identity;
  bool safe = false;
  bool control = false;
};

// Nothing may be changed here unless the cluster answers and has nobody else of that name.
Status check_cluster(const Cli& cli, const std::string& worker) {
  HYPS_TRY(const auto client, connect_client(cli, Milliseconds(5000)));
  const auto workers = reply::list<reply::Worker>(*client, {}, Milliseconds(5000));
  // Who has a worker's certificate is nobody else.
  if (!workers.ok()) return is_refusal(workers.error()) ? Status() : workers.error();
  const bool is_this_one = runs_here("worker") && has_settings("worker", {{"id", worker}});
  if (is_this_one || !is_online(*workers, worker)) return {};
  return Error{ErrorKind::invalid, "another machine's worker is called " + worker +
                                       "; choose another name with --name"};
}

void add_gateway_certificate(const std::string& identity, Settings& settings) {
  if (identity.empty()) return;
  settings.emplace_back("broker_certificate",
                        fmt::format("{0}/{1}/{1}.crt", kGatewayFolder, identity));
}

Service joined_gateway(Settings settings, const std::string& host, const std::string& identity) {
  // A port that was opened for another cluster must not expose this one.
  if (!has_settings("gateway", {{"broker_host", host}})) settings.emplace_back("http_port", 0);
  add_gateway_certificate(identity, settings);
  return {"gateway", std::move(settings), {{"http_port", 0}}};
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

// `worker` holds the settings of an ordinary worker of the cluster at `first`.
Result<int> join_as_control_node(Cli& cli, const JoinOptions& options, const BrokerAddress& first,
                                 const std::string& name, Settings worker,
                                 const std::string& gateway_identity) {
  const bool is_secure = !options.identity.empty();
  std::error_code ignored;
  const auto certificates = std::filesystem::canonical(options.identity, ignored).parent_path();
  if (is_secure) {
    if (!std::filesystem::exists(certificates / certs::kPolicyFile, ignored)) {
      return invalid(
          fmt::format("a control node's --identity must lie in a copy of the first machine's {}",
                      kCertificates));
    }
    // NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread runs yet.
    ::setenv("HYPS_BROKER_CERTIFICATE", (certificates / "operator/operator.crt").c_str(), 1);
  }
  HYPS_TRY(const bool is_member, check_control_cluster(cli));
  if (is_secure) HYPS_CHECK(install_cluster_certificates(certificates));
  const std::string node = is_member ? own_control_name() : name;
  if (!is_member) HYPS_CHECK(set_store_aside());
  if (is_secure) HYPS_CHECK(secure_broker(name));
  HYPS_TRY(const int port, own_broker_port());
  cli.broker = is_secure ? fmt::format("mqtts://127.0.0.1:{}", kCertificatePort)
                         : fmt::format("127.0.0.1:{}", port);
  Settings broker = {{"broker_host", "127.0.0.1"}, {"broker_port", port}};
  add_password(broker);
  std::vector<Service> services =
      control_services(broker, is_secure,
                       {{"control_join", fmt::format("{}:{}", first.host, first.port)},
                        {"control_name", node},
                        {"control_page_port", own_page_port().value_or(0)}});
  services.push_back({"worker", std::move(worker), control_worker_defaults()});
  if (!is_secure || !gateway_identity.empty()) {
    broker.emplace_back("id", name);
    add_gateway_certificate(gateway_identity, broker);
    services.push_back(serving_gateway(std::move(broker), is_secure));
  }
  return run_services(cli, services, name, node + " is a control node.\n",
                      [&] { return wait_for_control_node(cli, node); });
}

Result<int> join(Cli& cli, JoinOptions options) {
  HYPS_CHECK(check_installed());
  if (options.control) {
    HYPS_CHECK(check_etcd_installed());
    options.safe = true;
    if (!environment("HYPS_BROKER_USERNAME").empty() && !broker_needs_password()) {
      return invalid(
          "this machine's broker would need no password; first copy the password settings of the "
          "other control nodes");
    }
  }
  const bool joins_again = options.control && (is_control_node() || is_joining());
  if (runs_here("hub") && !joins_again) {
    return Error{ErrorKind::invalid,
                 "this machine is the hub of its own cluster; run `sudo hyps leave` first"};
  }
  std::string gateway_name;
  if (!options.gateway_identity.empty()) {
    if (!options.safe || options.identity.empty()) {
      return invalid("--gateway-identity needs --safe and --identity");
    }
    HYPS_TRY(gateway_name, install_identity(options.gateway_identity, kGatewayFolder));
  }
  std::string name = options.name;
  if (!options.identity.empty()) {
    HYPS_TRY(name, install_identity(options.identity, kCertificates));
  }
  HYPS_TRY(const std::string worker, own_worker_name(name));
  cli.broker = options.first;
  if (cli.broker.find(':') == std::string::npos) {
    HYPS_TRY(const int port, own_broker_port());  // the first has the same package
    cli.broker += fmt::format(":{}", port);
  }
  HYPS_TRY(const BrokerAddress broker, find_broker(cli.broker));
  if (!options.identity.empty())
    cli.broker = fmt::format("mqtts://{}:{}", broker.host, kCertificatePort);
  const Status cluster = check_cluster(cli, worker);
  if (!cluster.ok()) {
    return Error{cluster.error().kind, cluster.error().message + "; nothing was changed here"};
  }
  Settings settings = {{"broker_host", broker.host}, {"broker_port", broker.port}, {"id", worker}};
  if (options.control) {
    settings.emplace_back("zone", "safe");
    add_password(settings);
    if (!options.identity.empty()) add_certificate(worker, settings);
    return join_as_control_node(cli, options, broker, worker, std::move(settings), gateway_name);
  }
  if (is_ipv4_address(broker.host) && !broker.host.starts_with("127.")) {
    fmt::print(stderr,
               "This worker loses the cluster if the address {} changes. Reserve it in your "
               "router, or join by host name, such as hub.local.\n",
               broker.host);
  }
  add_password(settings);
  std::vector<Service> services;
  if (options.safe && (options.identity.empty() || !gateway_name.empty())) {
    services.push_back(joined_gateway(settings, broker.host, gateway_name));
  } else {
    HYPS_CHECK(stop_service("gateway"));
    if (options.safe)
      fmt::print(stderr, "To read cameras on this machine, add --gateway-identity.\n");
  }
  settings.emplace_back("zone", options.safe ? "safe" : "open");
  if (!options.identity.empty()) add_certificate(worker, settings);
  services.push_back({"worker", settings, {{"cache_dir", "/var/lib/hyps/worker"}}});
  return run_services(
      cli, services, worker,
      fmt::format("{} is in the cluster of {}: {}hyps get workers\n", worker, cli.broker,
                  options.identity.empty() ? "" : "on the first machine, sudo "));
}

}  // namespace

void add_join(Cli& cli) {
  auto options = std::make_shared<JoinOptions>();
  const Arguments verb =
      cli.add_verb("join", "Add this machine to a cluster (needs the package and root)", false);
  verb.option("first", &options->first, "HOST[:PORT] of the first machine").required();
  verb.option("--name", &options->name,
              "Name of this machine's worker [host name and end of the serial number]");
  verb.option("--identity", &options->identity,
              "This worker's folder from `hyps certs issue`, for a secured cluster");
  verb.option(
      "--gateway-identity", &options->gateway_identity,
      "A folder from `hyps certs issue --as gateway`, to read cameras in a secured cluster");
  verb.flag("--safe", &options->safe,
            "Join the safe zone, whose workers may see images and results");
  verb.flag("--control", &options->control,
            "Become one of three control nodes, so that the cluster survives the loss of any "
            "machine. Implies --safe");
  cli.when_given(verb, [&cli, options] { return join(cli, *options); });
}

}  // namespace hyps::cli

// hyps join: adds this machine's worker to a cluster that `hyps init` made elsewhere.
#include <fmt/format.h>

#include <memory>

#include "services/cli/cli.hpp"
#include "services/cli/cluster/authority.hpp"
#include "services/cli/cluster/client_connection.hpp"
#include "services/cli/install/installed.hpp"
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
};

// Nothing may be changed here unless the cluster answers and has nobody else of that name.
Status check_cluster(const Cli& cli, const std::string& worker) {
  HYPS_TRY(const auto client, connect_client(cli, Milliseconds(5000)));
  const auto workers = client->query("workers", {}, Milliseconds(5000));
  // Who has a worker's certificate is nobody else.
  if (!workers.ok()) return is_refusal(workers.error()) ? Status() : workers.error();
  const bool is_this_one = runs_here("worker") && has_settings("worker", {{"id", worker}});
  if (is_this_one || !is_online(*workers, worker)) return {};
  return Error{ErrorKind::invalid, "another machine's worker is called " + worker +
                                       "; choose another name with --name"};
}

Service joined_gateway(Settings settings, const std::string& host, const std::string& identity) {
  // A port that was opened for another cluster must not expose this one.
  if (!has_settings("gateway", {{"broker_host", host}})) settings.emplace_back("http_port", 0);
  if (!identity.empty()) {
    settings.emplace_back("broker_certificate",
                          fmt::format("{0}/{1}/{1}.crt", kGatewayFolder, identity));
  }
  return {"gateway", std::move(settings), {{"http_port", 0}}};
}

Result<int> join(Cli& cli, const JoinOptions& options) {
  HYPS_CHECK(check_installed());
  if (runs_here("hub")) {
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
    cli.broker = fmt::format("mqtts://{}:{}", broker.host, kPeoplePort);
  const Status cluster = check_cluster(cli, worker);
  if (!cluster.ok()) {
    return Error{cluster.error().kind, cluster.error().message + "; nothing was changed here"};
  }
  if (is_ipv4_address(broker.host) && !broker.host.starts_with("127.")) {
    fmt::print(stderr,
               "This worker loses the cluster if the address {} changes. Reserve it in your "
               "router, or join by host name, such as hub.local.\n",
               broker.host);
  }
  Settings settings = {{"broker_host", broker.host}, {"broker_port", broker.port}, {"id", worker}};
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
  cli.when_given(verb, [&cli, options] { return join(cli, *options); });
}

}  // namespace hyps::cli

// hyps init: makes this machine the first of a cluster that lasts.
#include <fmt/format.h>

#include <filesystem>
#include <memory>

#include "common/base/units.hpp"
#include "services/cli/cli.hpp"
#include "services/cli/cluster/authority.hpp"
#include "services/cli/install/installed.hpp"
#include "services/cli/local/command.hpp"
#include "services/cli/local/host_names.hpp"
#include "services/cli/local/taken_port.hpp"
#include "services/gateway/options.hpp"
#include "services/worker/memory_limit.hpp"

namespace hyps::cli {

namespace {

// The broker starts without its page if another program has the port.
std::string where_the_page_is(const std::string& host) {
  const auto page = own_page_port();
  if (!page) return {};
  const Status is_free = runs_here("broker")
                             ? Status()
                             : check_port(*page, "0.0.0.0",
                                          "to use the dashboard, set another port in the last "
                                          "'listener' of /etc/hyps/mosquitto.conf");
  if (!is_free) return is_free.error().message + "\n";
  return fmt::format("Dashboard: http://{}:{}\n", host, *page);
}

std::string who_may_connect(bool is_secure, const std::string& host) {
  if (!is_secure) {
    return "Anyone on this network can use the broker. To restrict it: sudo hyps init --secure\n";
  }
  return fmt::format(
      "Every client needs a certificate:\n"
      "  sudo hyps certs issue NAME --as worker   then carry {0}/NAME there, and\n"
      "  sudo hyps join {1} --identity NAME --safe\n",
      kCertificates, host);
}

Service first_gateway(Settings settings, bool is_secure) {
  if (const auto port = own_page_port()) settings.emplace_back("websocket_port", *port);
  const bool was_joined = !has_settings("gateway", {{"broker_host", "127.0.0.1"}});
  if (was_joined && has_settings("gateway", {{"http_port", 0}})) {
    settings.emplace_back("http_port", gateway::Options().http_port);
  }
  // The gateway follows a broker that has been restricted to one address.
  const std::string address = own_broker_address();
  if (address != "0.0.0.0" && !has_settings("gateway", {{"http_address", "127.0.0.1"}})) {
    settings.emplace_back("http_address", address);
  }
  Settings defaults{{"http_address", address}};
  if (is_secure) {
    defaults.emplace_back("http_certificate", std::string(kCertificates) + "/broker/broker.crt");
  }
  return {"gateway", std::move(settings), std::move(defaults)};
}

Result<int> init(Cli& cli, const std::string& given_name, bool make_secure) {
  HYPS_CHECK(check_installed());
  HYPS_TRY(const std::string worker, own_worker_name(given_name));
  HYPS_TRY(const int port, own_broker_port());
  const bool is_secure = make_secure || is_broker_secured();
  if (is_secure) HYPS_CHECK(secure_broker(worker));
  cli.broker = is_secure ? fmt::format("mqtts://127.0.0.1:{}", kPeoplePort)
                         : fmt::format("127.0.0.1:{}", port);
  Settings broker = {{"broker_host", "127.0.0.1"}, {"broker_port", port}};
  add_password(broker);
  const auto with_certificate = [&](const std::string& name, Settings more = {}) {
    more.insert(more.begin(), broker.begin(), broker.end());
    if (is_secure) add_certificate(name, more);
    return more;
  };
  // Hub, manager and voter need memory too.
  const std::string half = format_bytes(worker::memory_limit_bytes() / 2);
  std::vector<Service> services = {
      {"broker", {}, {}},
      {"hub",
       with_certificate("hub"),
       {{"data_folder", "/var/lib/hyps/hub"}, {"metrics_address", "0.0.0.0"}}},
      {"manager", with_certificate("manager"), {{"cache_dir", "/var/lib/hyps/manager"}}},
      {"voter", with_certificate("voter"), {}},
      {"worker",
       with_certificate(worker, {{"id", worker}, {"zone", "safe"}}),
       {{"cache_dir", "/var/lib/hyps/worker"}, {"memory", half}}}};
  const std::string host = advertised_host();
  std::string api = "The gateway needs a certificate: restore ca.key, and run this again.\n";
  if (!is_secure || std::filesystem::exists(std::string(kCertificates) + "/gateway")) {
    services.push_back(first_gateway(with_certificate("gateway", {{"id", worker}}), is_secure));
    api = fmt::format(
        "HTTP API and dashboard: http{}://{}:{}, unless gateway.yaml sets another port\n",
        is_secure ? "s" : "", host, gateway::Options().http_port);
  }
  return run_services(
      cli, services, worker,
      fmt::format("This machine is now the cluster's hub; its worker is {}.\n"
                  "On each other machine, with hyps installed:\n"
                  "  sudo hyps join {}:{} --safe\n"
                  "Leave out --safe for devices that must not see images and results.\n"
                  "Then, on any of them:\n"
                  "  hyps deploy /usr/share/hyps/models/shapes.onnx\n"
                  "  hyps infer /usr/share/hyps/models/images/star.jpg\n"
                  "{}"
                  "{}",
                  worker, host, port, where_the_page_is(is_secure ? "127.0.0.1" : host),
                  api + who_may_connect(is_secure, host)));
}

}  // namespace

void add_init(Cli& cli) {
  auto name = std::make_shared<std::string>();
  const Arguments verb = cli.add_verb(
      "init", "Set up a permanent cluster on this machine (needs the package and root)", false);
  verb.option("--name", name.get(),
              "Name of this machine's worker [host name and end of the serial number]");
  auto secure = std::make_shared<bool>(false);
  verb.flag("--secure", secure.get(), "Require certificates; this also converts a running cluster");
  cli.when_given(verb, [&cli, name, secure] { return init(cli, *name, *secure); });
}

}  // namespace hyps::cli

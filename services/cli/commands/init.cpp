// hyps init: makes this machine the first of a cluster that lasts.
#include <fmt/format.h>

#include <filesystem>
#include <memory>

#include "common/api/admin/api_key.hpp"
#include "services/cli/cli.hpp"
#include "services/cli/cluster/authority.hpp"
#include "services/cli/install/control_node.hpp"
#include "services/cli/install/installed.hpp"
#include "services/cli/install/listeners.hpp"
#include "services/cli/local/command.hpp"
#include "services/cli/local/host_names.hpp"
#include "services/cli/local/taken_port.hpp"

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
  return fmt::format("Dashboard without actions: http://{}:{}\n", host, *page);
}

std::string who_may_connect(bool is_secure, const std::string& host) {
  if (!is_secure && broker_needs_password()) return "Every client needs a password.\n";
  if (!is_secure) {
    return "Anyone on this network can watch the cameras and control the cluster. To secure it: "
           "sudo hyps init --secure\n";
  }
  return fmt::format(
      "For a password for the dashboard: sudo hyps login add NAME --as operator\n"
      "Every client needs a certificate:\n"
      "  sudo hyps certs issue NAME --as worker   then carry {0}/NAME there, and\n"
      "  sudo hyps join {1} --identity NAME --safe\n",
      kCertificates, host);
}

// Issues Home Assistant's certificate if it needs one, and returns what to enter there.
Result<std::string> admit_home_assistant(bool is_secure, const std::string& host, int port) {
  const std::string text = fmt::format(
      "In Home Assistant, add the integration MQTT with these settings:\n"
      "  Broker              {}\n"
      "  Port                {}\n",
      host, is_secure ? kCertificatePort : port);
  if (!is_secure) return text + (broker_needs_password() ? "  and a user name and password\n" : "");
  const std::string folder = std::string(kCertificates) + "/home-assistant";
  if (!std::filesystem::exists(folder)) {
    HYPS_CHECK(issue_certificate(kCertificates, {"home-assistant", "home-assistant"}));
    HYPS_CHECK(reload_broker());
  }
  return text +
         fmt::format(
             "  Client ID           hyps-home-assistant\n"
             "  Client certificate  {0}/home-assistant.crt\n"
             "  Private key         {0}/home-assistant.key\n"
             "  Custom CA           {0}/ca.crt\n"
             "The last four are under Other settings, or Advanced options in older versions.\n",
             folder);
}

struct InitOptions {
  std::string min_tls;
  std::string name;
  bool secure = false;
  bool home_assistant = false;
  bool single = false;
  bool force = false;
};

Result<int> init(Cli& cli, const InitOptions& options) {
  HYPS_CHECK(check_installed());
  HYPS_TRY(const std::string worker, own_worker_name(options.name));
  HYPS_TRY(const int port, own_broker_port());
  const bool is_secure = options.secure || is_broker_secured();
  if (!is_secure && !options.min_tls.empty()) return invalid("--min-tls needs --secure");
  // The control nodes have exchanged their secrets over an open broker, so they must join again.
  if (is_secure && !is_broker_secured() && is_control_node()) {
    HYPS_CHECK(dissolve_control_nodes(false));
    fmt::print(
        "This machine now holds all data. On the other two control nodes, run `sudo hyps leave`, "
        "and join them again with certificates, as docs/failover.md shows.\n");
  }
  if (is_secure) HYPS_CHECK(secure_broker(worker, options.min_tls));
  cli.broker = is_secure ? fmt::format("mqtts://127.0.0.1:{}", kCertificatePort)
                         : fmt::format("127.0.0.1:{}", port);
  Settings broker = {{"broker_host", "127.0.0.1"}, {"broker_port", port}};
  add_password(broker);
  const auto with_certificate = [&](const std::string& name, Settings more = {}) {
    more.insert(more.begin(), broker.begin(), broker.end());
    if (is_secure) add_certificate(name, more);
    return more;
  };
  const std::string host = advertised_host();
  Settings hub;
  std::string home_assistant;
  if (options.home_assistant) {
    hub.emplace_back("home_assistant", "homeassistant");
    HYPS_TRY(home_assistant, admit_home_assistant(is_secure, host, port));
  }
  std::vector<Service> services = control_services(broker, is_secure, hub);
  services.push_back({"worker", with_certificate(worker, {{"id", worker}, {"zone", "safe"}}),
                      control_worker_defaults()});
  std::string api = "The gateway needs a certificate: restore ca.key, and run this again.\n";
  if (!is_secure || std::filesystem::exists(std::string(kCertificates) + "/gateway")) {
    services.push_back(serving_gateway(with_certificate("gateway", {{"id", worker}}), is_secure));
    api = fmt::format(
        "HTTP API and dashboard: http{}://{}:{}, unless gateway.yaml sets another port\n",
        is_secure ? "s" : "", host, kDefaultHttpPort);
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
                  api + who_may_connect(is_secure, host) + home_assistant));
}

Result<int> make_single(bool is_forced) {
  HYPS_CHECK(check_installed());
  if (!is_control_node()) return invalid("this machine is not one of several control nodes");
  HYPS_CHECK(dissolve_control_nodes(is_forced));
  HYPS_TRY(const int port, own_broker_port());
  HYPS_CHECK(write_settings({"worker", {{"broker_host", "127.0.0.1"}, {"broker_port", port}}, {}}));
  fmt::print(
      "This machine is now the cluster's only hub. On the other control nodes, run\n"
      "  sudo hyps leave\n"
      "Then, on every other machine:\n"
      "  sudo hyps join {} --safe\n",
      advertised_host());
  return kOk;
}

}  // namespace

void add_init(Cli& cli) {
  auto options = std::make_shared<InitOptions>();
  const Arguments verb = cli.add_verb(
      "init", "Set up a permanent cluster on this machine (needs the package and root)", false);
  verb.option("--name", &options->name,
              "Name of this machine's worker [host name and end of the serial number]");
  verb.flag("--secure", &options->secure,
            "Require certificates; this also converts a running cluster");
  verb.option("--min-tls", &options->min_tls,
              "Oldest TLS version on the users' port [unchanged; at first 1.3]")
      .one_of({"1.2", "1.3"});
  verb.flag("--home-assistant", &options->home_assistant,
            "Announce the cameras to Home Assistant, and print what to enter there");
  verb.flag("--single", &options->single,
            "Make this control node the only one again, with all data");
  verb.flag("--force", &options->force,
            "With --single: proceed although the other control nodes are lost. Recent jobs may be "
            "missing");
  cli.when_given(verb, [&cli, options]() -> Result<int> {
    if (options->force && !options->single) return invalid("--force needs --single");
    return options->single ? make_single(options->force) : init(cli, *options);
  });
}

}  // namespace hyps::cli

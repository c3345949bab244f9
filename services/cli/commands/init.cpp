// hyps init: makes this machine the first of a cluster that lasts.
#include <fmt/format.h>

#include <filesystem>
#include <memory>

#include "services/cli/cli.hpp"
#include "services/cli/cluster/authority.hpp"
#include "services/cli/cluster/instructions.hpp"
#include "services/cli/install/closing.hpp"
#include "services/cli/install/control_node.hpp"
#include "services/cli/install/credentials.hpp"
#include "services/cli/install/installed.hpp"
#include "services/cli/install/ports.hpp"
#include "services/cli/joining/tokens.hpp"
#include "services/cli/local/host_names.hpp"
#include "services/cli/local/listeners.hpp"

namespace hyps::cli {

namespace {

constexpr const char* kExampleModels = "/usr/share/hyps/models";
constexpr const char* kHomeAssistant = "home-assistant";

struct InitOptions {
  std::string min_tls;
  std::string name;
  bool secure = false;
  bool anonymous = false;
  bool no_anonymous = false;
  bool home_assistant = false;
  bool single = false;
  bool force = false;
};

AccessChoices choices_of(const InitOptions& options) {
  using certs::Passwords;
  const auto policy = certs::read_policy(kCertificates);
  const bool is_secure = policy ? policy->passwords != Passwords::plain : has_own_file("ca.crt");
  AccessChoices choices;
  // Without the authority's key, the policy cannot change.
  if (!has_own_file("ca.crt") || has_own_file("ca.key") || (options.secure && !is_secure))
    choices.passwords = options.secure || is_secure ? Passwords::tls : Passwords::plain;
  if (!options.min_tls.empty()) choices.admits_tls_1_2 = options.min_tls == "1.2";
  if (options.anonymous || options.no_anonymous) choices.admits_anonymous = options.anonymous;
  return choices;
}

std::string text_or_error(const Result<std::string>& text) {
  return text ? *text : text.error().message + "\n";
}

// `token` is empty without the authority's key.
std::string welcome_text(const Cli& cli, const InitOptions& options, const std::string& worker,
                         const std::optional<Token>& token) {
  std::string text = "This machine is now the cluster's hub; its worker is " + worker + ".\n\n";
  if (!token) {
    return text + fmt::format(
                      "To add machines or clients, restore the first machine's {} with its ca.key, "
                      "and run this again.\n",
                      kCertificates);
  }
  AccessRequest request{.image = std::string(kExampleModels) + "/images/star.jpg"};
  text += fmt::format(
      "On each of your other machines, install hyps and run this within a day:\n  {}\n\n"
      "Deploy the example model:\n  hyps deploy {}/shapes.onnx\n\n{}",
      join_command(advertised_host(), *token, JoinZone::safe), kExampleModels,
      text_or_error(access_instructions(cli, request)));
  if (!options.home_assistant) return text;
  request.name = kHomeAssistant;
  request.wants_link = false;
  return text + "\n" + text_or_error(access_instructions(cli, request));
}

Result<int> init(Cli& cli, const InitOptions& options) {
  HYPS_CHECK(check_installed());
  const bool was_open = has_open_hub();
  const bool had_hub = !setting_of("hub", "broker_port").empty();
  const std::string earlier_name = had_hub ? setting_of("worker", "id") : "";
  HYPS_TRY(const std::string name,
           own_worker_name(options.name.empty() ? earlier_name : options.name));
  HYPS_CHECK(check_own_ports(options.secure, /*serves_joins=*/true));
  if (was_open) HYPS_CHECK(prepare_closing());
  HYPS_TRY(const OwnBroker broker, close_broker(cli, name, choices_of(options)));
  if (broker.is_new && broker.is_secure && is_control_node())
    fmt::print("The broker has changed, so let the other control nodes join again.\n");

  Settings hub;
  if (options.home_assistant) {
    hub.emplace_back("home_assistant", "homeassistant");
    if (has_own_file("ca.key")) HYPS_CHECK(add_client(kCertificates, {kHomeAssistant, ""}));
  }
  Startup startup{control_services(broker, hub), broker.worker, broker.is_new};
  startup.services.push_back({"worker",
                              broker.settings_for(own_certificate_of(broker.worker),
                                                  {{"id", broker.worker}, {"zone", "safe"}}),
                              control_worker_defaults()});
  // Cameras name the gateway's ID, so it stays even if the worker needs another name.
  const std::string gateway = had_hub && options.name.empty() ? setting_of("gateway", "id") : "";
  if (has_own_file("gateway")) {
    startup.services.push_back(
        serving_gateway(broker, own_certificate_of("gateway"), gateway.empty() ? name : gateway));
  }
  std::optional<Token> token;
  if (has_own_file("ca.key")) {
    HYPS_TRY(token, create_token(kCertificates, JoinZone::safe, kTokenHours, Moment::now()));
    startup.services.push_back({"join", {}, {}});
  }
  startup.welcome = [&] {
    return welcome_text(cli, options, broker.worker, token) + (was_open ? finish_closing(cli) : "");
  };
  return run_services(cli, startup);
}

Result<int> make_single(bool is_forced) {
  HYPS_CHECK(check_installed());
  if (!is_control_node()) return invalid("this machine is not one of several control nodes");
  HYPS_CHECK(dissolve_control_nodes(is_forced));
  const Settings own{{"broker_host", "127.0.0.1"},
                     {"broker_port", number_of("hub", "broker_port", kCertificatePort)}};
  HYPS_CHECK(write_settings({"worker", own, {}}));
  fmt::print(
      "This machine is now the cluster's only hub. On the other control nodes, run\n"
      "  sudo hyps leave\n"
      "Then, on every other machine:\n"
      "  sudo hyps join {}\n",
      advertised_host());
  return kOk;
}

}  // namespace

void add_init(Cli& cli) {
  auto options = std::make_shared<InitOptions>();
  const Arguments verb = cli.add_verb(
      "init", "Set up a permanent cluster on this machine (needs the package and root)", false);
  verb.option("--name", &options->name,
              "Name of this machine's worker [unchanged; at first the host name and the end of the "
              "serial number]");
  verb.flag("--secure", &options->secure,
            "Put clients and browsers behind TLS too. This cannot be undone");
  verb.flag("--anonymous", &options->anonymous, "Admit clients without a password, as users");
  verb.flag("--no-anonymous", &options->no_anonymous, "Undo --anonymous");
  verb.option("--min-tls", &options->min_tls,
              "Oldest TLS version on port 8883 [unchanged; at first 1.3]")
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
    if (options->anonymous && options->no_anonymous)
      return invalid("choose --anonymous or --no-anonymous");
    return options->single ? make_single(options->force) : init(cli, *options);
  });
}

}  // namespace hyps::cli

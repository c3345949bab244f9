#include "services/cli/install/installed.hpp"

#include <fmt/format.h>
#include <unistd.h>
#include <yaml-cpp/yaml.h>

#include <array>
#include <charconv>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <memory>
#include <thread>

#include "common/base/file.hpp"
#include "common/base/ids.hpp"
#include "common/base/yaml/yaml_reader.hpp"
#include "common/cluster/messaging/topics.hpp"
#include "common/cluster/runtime/process.hpp"
#include "services/cli/cluster/client_connection.hpp"
#include "services/cli/local/command.hpp"
#include "services/cli/local/supervise.hpp"
#include "services/cli/output/output_files.hpp"

namespace hyps::cli {

namespace {

namespace fs = std::filesystem;

constexpr const char* kLogs = "/var/lib/hyps/logs";
constexpr std::size_t kMaxFile = 1U << 20U;
constexpr Milliseconds kCommandPatience{100'000};    // longer than systemd's own
constexpr std::chrono::seconds kOnlinePatience{60};  // a slow machine may be busy besides

// "" if there is none.
std::string text_in(const fs::path& file) {
  const auto bytes = read_file(file, kMaxFile);
  return bytes ? std::string(bytes->text()) : std::string();
}

fs::path file_of(const std::string& service) { return fs::path(kSettings) / (service + ".yaml"); }

bool has_systemd() { return fs::exists("/run/systemd/system"); }

std::string unit_of(const std::string& service) { return "hyps-" + service; }

Status systemctl(std::vector<std::string> words) {
  words.insert(words.begin(), "systemctl");
  const auto output = run_command(words, kCommandPatience);
  return output.ok() ? Status() : output.error();
}

// As in the services' units. Each service has its own certificate, and must not get this process's.
std::vector<std::string> command_of(const std::string& service) {
  if (service == "join") return {"/usr/bin/hyps", "token", "serve", "--wait"};
  std::vector<std::string> command = {"env",
                                      "--unset=HYPS_BROKER_CERTIFICATE",
                                      "setpriv",
                                      "--reuid=hyps",
                                      "--regid=hyps",
                                      "--init-groups",
                                      "--pdeathsig=KILL",
                                      "--"};
  if (service == "broker") {
    command.emplace_back("/usr/lib/hyps/broker");
  } else {
    command.insert(command.end(), {"/usr/bin/" + unit_of(service), "--config", file_of(service)});
  }
  return command;
}

Result<std::unique_ptr<Children>> start_children(const std::vector<Service>& services) {
  HYPS_CHECK(make_folder(kLogs));
  auto children = std::make_unique<Children>(kLogs);
  for (const Service& service : services) {
    HYPS_CHECK(children->start(service.name, command_of(service.name), true));
  }
  return children;
}

// Who may not ask the hub hears what its own worker says.
bool is_heard(Client& client) {
  const auto message = client.next_message(Milliseconds(1000));
  return message && message->payload.text() == bus::kOnline;
}

Status wait_for(const Cli& cli, const std::string& worker) {
  const auto deadline = std::chrono::steady_clock::now() + kOnlinePatience;
  std::unique_ptr<Client> client;
  while (std::chrono::steady_clock::now() < deadline && !runtime::stop_requested().load()) {
    if (!client) {
      auto connected =
          connect_client(cli, Milliseconds(2000), {bus::status_topic("worker", worker)});
      if (connected.ok()) client = std::move(*connected);
      if (!client) std::this_thread::sleep_for(Milliseconds(200));
      continue;
    }
    const auto workers = reply::list<reply::Worker>(*client, {}, Milliseconds(2000));
    if (workers.ok() && is_online(*workers, worker)) return {};
    if (!workers.ok() && is_refusal(workers.error()) && is_heard(*client)) return {};
    std::this_thread::sleep_for(Milliseconds(200));
  }
  return Error{
      ErrorKind::disconnected,
      fmt::format("{} has not joined the cluster after {} s; see {}", worker,
                  kOnlinePatience.count(), has_systemd() ? "journalctl --unit 'hyps-*'" : kLogs)};
}

bool has_settings(const Service& service) {
  const std::string text = text_in(file_of(service.name));
  return !text.empty() &&
         with_defaults(with_settings(text, service.settings), service.defaults) == text;
}

void tell(const std::string& text) {
  fmt::print("{}", text);
  (void)std::fflush(stdout);
}

}  // namespace

Status check_installed() {
  if (!fs::exists(kBrokerSettings)) {
    return Error{ErrorKind::not_found,
                 "this command needs the hyps package, which deploy/package.sh builds; without it, "
                 "use `hyps up`"};
  }
  if (::geteuid() == 0) return {};
  return Error{ErrorKind::io,
               "only root may change this machine's services; run the command with sudo"};
}

Result<std::string> own_worker_name(const std::string& given) {
  std::string name = given;
  if (name.empty()) {
    std::array<char, 256> host{};
    (void)::gethostname(host.data(), host.size() - 1);
    std::string serial = text_in("/proc/device-tree/serial-number");
    if (serial.empty()) serial = text_in("/etc/machine-id");
    name = worker_name(host.data(), serial);
  }
  if (name.starts_with("hyps-")) name[4] = '_';  // Certificates reserve that prefix.
  if (is_valid_name(name)) return name;
  return Error{ErrorKind::invalid,
               "'" + name + "' is not a valid name; pass --name with 1 to 64 of A-Z a-z 0-9 . _ -"};
}

Result<int> own_broker_port() {
  const fs::path file = kBrokerSettings;
  auto port = listener_port(text_in(file));
  if (port.ok()) return port;
  return port.error().about(file.string());
}

std::optional<int> own_page_port() { return page_port(text_in(kBrokerSettings)); }

std::string own_broker_address() { return listener_address(text_in(kBrokerSettings)); }

bool is_active(const std::string& service) {
  return has_systemd() && systemctl({"is-active", "--quiet", unit_of(service)}).ok();
}

bool runs_here(const std::string& service) {
  return is_active(service) ||
         (has_systemd() && systemctl({"is-enabled", "--quiet", unit_of(service)}).ok());
}

std::string setting_of(const std::string& service, const std::string& key) {
  try {
    const YAML::Node value = parse_yaml_document(text_in(file_of(service)))[key];
    if (value.IsSequence()) return YAML::Dump(value);
    return value.IsScalar() ? value.Scalar() : "";
  } catch (const YAML::Exception&) {
    return {};
  }
}

int number_of(const std::string& service, const std::string& key, int otherwise) {
  const std::string text = setting_of(service, key);
  std::from_chars(text.data(), text.data() + text.size(), otherwise);
  return otherwise;
}

bool is_online(const std::vector<reply::Worker>& workers, const std::string& name) {
  for (const auto& worker : workers) {
    if (worker.id == name) return worker.online;
  }
  return false;
}

Status write_settings(const Service& service) {
  const fs::path file = file_of(service.name);
  std::string text = text_in(file);
  if (text.empty()) text = fmt::format("# All keys: hyps-{} --print-config\n", service.name);
  // It may hold secrets, so only root and the services' group can read it.
  return write_private_file(file,
                            with_defaults(with_settings(text, service.settings), service.defaults));
}

Result<int> run_services(Cli& cli, const Startup& startup) {
  const std::vector<Service>& services = startup.services;
  const auto wait = [&]() -> Result<std::string> {
    HYPS_CHECK(startup.wait_first());
    HYPS_CHECK(wait_for(cli, startup.worker));
    return startup.welcome();
  };
  bool changed = startup.restarts;
  std::vector<std::string> units;
  for (const Service& service : services) {
    units.push_back(unit_of(service.name));
    if (service.settings.empty() || has_settings(service)) continue;
    changed = true;
    HYPS_CHECK(write_settings(service));
  }
  HYPS_CHECK(write_file(kMachineBrokerFile, cli.broker + "\n"));
  if (has_systemd()) {
    for (const char* verb : {"enable", changed ? "restart" : "start"}) {
      std::vector<std::string> words = {verb, "--quiet"};
      words.insert(words.end(), units.begin(), units.end());
      HYPS_CHECK(systemctl(words));
    }
    HYPS_TRY(const std::string text, wait());
    tell(text);
    return kOk;
  }
  runtime::install_signal_handlers();
  install_revive_handler();
  HYPS_TRY(const auto children, start_children(services));
  HYPS_TRY(const std::string text, wait());
  ClusterNote note(cli.broker, children->pids());
  tell(text + "\nThere is no systemd here: the services run until you press Ctrl-C.\n");
  supervise(*children, note);
  return kOk;
}

Status start_join_service() {
  return runs_here("hub") ? systemctl({"restart", unit_of("join")}) : Status();
}

Status stop_service(const std::string& service) {
  return runs_here(service) ? systemctl({"disable", "--quiet", "--now", unit_of(service)})
                            : Status();
}

Status stop_services() {
  if (has_systemd()) {
    HYPS_CHECK(systemctl({"disable", "--quiet", "--now", "hyps-join", "hyps-gateway", "hyps-worker",
                          "hyps-voter", "hyps-manager", "hyps-hub", "hyps-broker"}));
  }
  std::error_code error;
  fs::remove(kMachineBrokerFile, error);
  return error ? Status(Error{ErrorKind::io, fmt::format("cannot remove {}: {}", kMachineBrokerFile,
                                                         error.message())})
               : Status();
}

}  // namespace hyps::cli

#include "services/cli/install/installed.hpp"

#include <fmt/format.h>
#include <pwd.h>
#include <unistd.h>

#include <array>
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <thread>

#include "common/base/file.hpp"
#include "common/base/ids.hpp"
#include "common/cluster/messaging/topics.hpp"
#include "common/cluster/runtime/process.hpp"
#include "services/cli/cluster/authority.hpp"
#include "services/cli/cluster/client_connection.hpp"
#include "services/cli/local/command.hpp"
#include "services/cli/local/supervise.hpp"
#include "services/cli/output/output_files.hpp"

namespace hyps::cli {

namespace {

namespace fs = std::filesystem;

constexpr const char* kSettings = "/etc/hyps";
constexpr const char* kSecureSettings = "/etc/hyps/mosquitto.secure.conf";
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

// As in the services' units. This process may have somebody's certificate (secure_broker); each of
// them has its own.
std::vector<std::string> command_of(const std::string& service) {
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

// Who has called sudo goes on as before, without it.
Status give_operator_to_user(const fs::path& from) {
  const std::string name = environment("SUDO_USER");
  const passwd* user =
      name.empty() ? nullptr : ::getpwnam(name.c_str());  // NOLINT(concurrency-mt-unsafe)
  if (user == nullptr) return {};
  const fs::path notes = fs::path(user->pw_dir) / ".hyps";
  const std::vector<std::string> as_user = {"install", "--owner=" + std::to_string(user->pw_uid),
                                            "--group=" + std::to_string(user->pw_gid)};
  auto folders = as_user;
  folders.insert(folders.end(), {"--directory", notes, notes / "certs"});
  HYPS_CHECK(run_command(folders, kCommandPatience));
  auto files = as_user;
  files.insert(files.end(), {"--mode=600", from / "ca.crt", from / "operator.crt",
                             from / "operator.key", notes / "certs"});
  HYPS_CHECK(run_command(files, kCommandPatience));
  return {};
}

void tell(const std::string& text) {
  fmt::print("{}", text);
  (void)std::fflush(stdout);
}

}  // namespace

Status check_installed() {
  if (!fs::exists(fs::path(kSettings) / "mosquitto.conf")) {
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
  if (is_valid_name(name)) return name;
  return Error{ErrorKind::invalid,
               "'" + name + "' is not a valid name; pass --name with 1 to 64 of A-Z a-z 0-9 . _ -"};
}

Result<int> own_broker_port() {
  const fs::path file = fs::path(kSettings) / "mosquitto.conf";
  auto port = listener_port(text_in(file));
  if (port.ok()) return port;
  return port.error().about(file.string());
}

std::optional<int> own_page_port() {
  return page_port(text_in(fs::path(kSettings) / "mosquitto.conf"));
}

std::string own_broker_address() {
  return listener_address(text_in(fs::path(kSettings) / "mosquitto.conf"));
}

bool runs_here(const std::string& service) {
  return has_systemd() && (systemctl({"is-enabled", "--quiet", unit_of(service)}).ok() ||
                           systemctl({"is-active", "--quiet", unit_of(service)}).ok());
}

Status secure_broker(const std::string& worker, const std::string& min_tls) {
  const fs::path certificates = kCertificates;
  const fs::path settings = fs::path(kSettings) / "mosquitto.conf";
  AccessChoices choices;
  if (!min_tls.empty()) choices.admits_tls_1_2 = min_tls == "1.2";
  HYPS_CHECK(prepare_authority(certificates, choices));
  if (!fs::exists(certificates / worker)) {
    HYPS_CHECK(issue_certificate(certificates, {worker, "worker"}));
  }
  if (!fs::exists(certificates / "gateway") && fs::exists(certificates / "ca.key")) {
    HYPS_CHECK(issue_certificate(certificates, {"gateway", "gateway"}));
    HYPS_CHECK(reload_broker());
  }
  HYPS_TRY(const bool is_renewed, renew_broker_certificate(certificates));
  HYPS_CHECK(write_broker_settings(certificates, settings));
  const std::string listeners = text_in(certificates / "mosquitto.conf");
  if (is_renewed || listeners != text_in(kSecureSettings)) {
    HYPS_CHECK(write_private_file(kSecureSettings, listeners));
    if (runs_here("broker")) HYPS_CHECK(systemctl({"restart", unit_of("broker")}));
  }
  if (is_renewed && runs_here("gateway")) HYPS_CHECK(systemctl({"restart", unit_of("gateway")}));
  ::setenv("HYPS_BROKER_CERTIFICATE", (certificates / "operator/operator.crt").c_str(), 1);
  return give_operator_to_user(certificates / "operator");
}

Status reload_broker(bool restarts) {
  return runs_here("broker") ? systemctl({restarts ? "restart" : "reload", unit_of("broker")})
                             : Status();
}

bool broker_needs_password() {
  std::string text = "\n" + text_in(fs::path(kSettings) / "mosquitto.conf");
  std::error_code ignored;
  for (const auto& entry : fs::directory_iterator(fs::path(kSettings) / "mosquitto.d", ignored)) {
    if (entry.path().extension() == ".conf") text += "\n" + text_in(entry.path());
  }
  return text.find("\nallow_anonymous false") != std::string::npos;
}

bool is_broker_secured() { return fs::exists(kSecureSettings); }

void add_certificate(const std::string& name, Settings& settings) {
  const fs::path certificate = fs::path(kCertificates) / name / (name + ".crt");
  if (fs::exists(certificate)) settings.emplace_back("broker_certificate", certificate.string());
}

Result<std::string> install_identity(const fs::path& folder, const fs::path& parent) {
  std::error_code error;
  const fs::path from = fs::canonical(folder, error);
  const std::string name = from.filename();
  if (error || !fs::exists(from / (name + ".crt"))) {
    return Error{ErrorKind::not_found,
                 folder.string() + " is not a folder from `hyps certs issue`"};
  }
  const fs::path to = parent / name;
  fs::create_directories(to, error);
  for (const auto& entry : fs::directory_iterator(from, error)) {
    HYPS_TRY(const Blob file, read_file(entry.path(), kMaxFile));
    HYPS_CHECK(write_private_file(to / entry.path().filename(), file.text()));
  }
  ::setenv("HYPS_BROKER_CERTIFICATE", (to / (name + ".crt")).c_str(), 1);
  return name;
}

bool is_online(const std::vector<reply::Worker>& workers, const std::string& name) {
  for (const auto& worker : workers) {
    if (worker.id == name) return worker.online;
  }
  return false;
}

void add_password(Settings& settings) {
  for (const auto& [variable, key] : {std::pair("HYPS_BROKER_USERNAME", "broker_username"),
                                      std::pair("HYPS_BROKER_PASSWORD", "broker_password")}) {
    const char* value =
        std::getenv(variable);  // NOLINT(concurrency-mt-unsafe): nobody calls setenv
    if (value != nullptr) settings.emplace_back(key, value);
  }
}

bool has_settings(const std::string& service, const Settings& settings) {
  const std::string text = text_in(file_of(service));
  return !text.empty() && with_settings(text, settings) == text;
}

Status write_settings(const Service& service) {
  const fs::path file = file_of(service.name);
  std::string text = text_in(file);
  if (text.empty()) text = fmt::format("# All keys: hyps-{} --print-config\n", service.name);
  // A password may be in it: for root and the user hyps, whose group the folder's files have.
  return write_private_file(file,
                            with_defaults(with_settings(text, service.settings), service.defaults));
}

Result<int> run_services(Cli& cli, const std::vector<Service>& services, const std::string& worker,
                         const std::string& welcome,
                         const std::function<Result<std::string>()>& wait_first) {
  const auto wait = [&]() -> Result<std::string> {
    HYPS_TRY(const std::string more, wait_first ? wait_first() : std::string());
    HYPS_CHECK(wait_for(cli, worker));
    return welcome + more;
  };
  bool changed = false;
  std::vector<std::string> units;
  for (const Service& service : services) {
    units.push_back(unit_of(service.name));
    if (service.name == "broker" || has_settings(service.name, service.settings)) continue;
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

Status stop_service(const std::string& service) {
  return runs_here(service) ? systemctl({"disable", "--quiet", "--now", unit_of(service)})
                            : Status();
}

Status stop_services() {
  if (has_systemd()) {
    HYPS_CHECK(systemctl({"disable", "--quiet", "--now", "hyps-gateway", "hyps-worker",
                          "hyps-voter", "hyps-manager", "hyps-hub", "hyps-broker"}));
  }
  std::error_code error;
  fs::remove(kMachineBrokerFile, error);
  return error ? Status(Error{ErrorKind::io, fmt::format("cannot remove {}: {}", kMachineBrokerFile,
                                                         error.message())})
               : Status();
}

}  // namespace hyps::cli

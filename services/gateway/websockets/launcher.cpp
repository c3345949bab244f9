#include "services/gateway/websockets/launcher.hpp"

#include <arpa/inet.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <netdb.h>
#include <poll.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <csignal>
#include <fstream>
#include <iterator>
#include <memory>
#include <thread>

#include "common/base/child_process.hpp"
#include "common/base/file.hpp"
#include "common/cluster/runtime/config.hpp"
#include "common/cluster/security/policy.hpp"
#include "services/broker/plugin_file.hpp"
#include "services/gateway/websockets/proxy.hpp"
#include "services/gateway/websockets/sessions.hpp"
#include "services/gateway/websockets/settings.hpp"

namespace hyps::gateway {
namespace {

constexpr std::size_t kMaxSettingsBytes = 1U << 20U;
constexpr std::size_t kMaxConnections = 400;  // Each takes two of usually 1,024 descriptors.

struct Endpoint {
  http::Options options;
  WebSocketProxy proxy;
};

Error system_error(const std::string& what) {
  return {ErrorKind::io, what + ": " + std::generic_category().message(errno)};
}

// A bridge's password may be among the settings.
Status write_private_file(const std::filesystem::path& path, const std::string& text) {
  const mode_t mask = ::umask(S_IRWXG | S_IRWXO);
  ::mkdir(path.parent_path().c_str(), S_IRWXU);
  Status written = write_file(path, text);
  ::umask(mask);
  return written;
}

void set_option(int fd, int level, int name, int value) {
  ::setsockopt(fd, level, name, &value, sizeof value);
}

// The socket stays bound but never listens, so only Mosquitto's SO_REUSEADDR gets the port.
Result<int> reserve_inner_port() {
  const int fd = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  set_option(fd, SOL_SOCKET, SO_REUSEADDR, 1);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t size = sizeof address;
  auto* generic = reinterpret_cast<sockaddr*>(&address);
  if (::bind(fd, generic, size) != 0 || ::getsockname(fd, generic, &size) != 0) {
    return system_error("cannot reserve a port of 127.0.0.1");
  }
  return ntohs(address.sin_port);
}

Result<int> listen_in_family(int family, const BrokerSettings::Listener& listener) {
  addrinfo hints{};
  hints.ai_flags = AI_PASSIVE;
  hints.ai_family = family;
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  const char* host = listener.address.empty() ? nullptr : listener.address.c_str();
  if (::getaddrinfo(host, listener.port.c_str(), &hints, &found) != 0) {
    return Error{ErrorKind::not_found, "the address is unknown"};
  }
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> owner(found, ::freeaddrinfo);
  const int fd = ::socket(family, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (fd < 0) return Error{ErrorKind::not_found, "this machine has no such address"};
  set_option(fd, SOL_SOCKET, SO_REUSEADDR, 1);
  set_option(fd, IPPROTO_IPV6, IPV6_V6ONLY, listener.setting("socket_domain") == "ipv6" ? 1 : 0);
  const std::string device = listener.setting("bind_interface");
  if ((device.empty() || ::setsockopt(fd, SOL_SOCKET, SO_BINDTODEVICE, device.data(),
                                      static_cast<socklen_t>(device.size())) == 0) &&
      ::bind(fd, found->ai_addr, found->ai_addrlen) == 0 && ::listen(fd, SOMAXCONN) == 0) {
    return fd;
  }
  const Error error = system_error("cannot listen");
  ::close(fd);
  return error;
}

Result<int> open_listener(const BrokerSettings::Listener& listener) {
  // Without an address, one IPv6 socket serves both families.
  const std::string domain = listener.setting("socket_domain");
  const bool prefers_ipv6 = domain.empty() ? listener.address.empty() : domain == "ipv6";
  // The previous broker's proxy may still be ending.
  for (int attempts_left = 10;; std::this_thread::sleep_for(Milliseconds(100))) {
    auto fd = listen_in_family(prefers_ipv6 ? AF_INET6 : AF_INET, listener);
    if (!fd && fd.error().kind == ErrorKind::not_found) {
      fd = listen_in_family(prefers_ipv6 ? AF_INET : AF_INET6, listener);
    }
    if (fd || --attempts_left == 0) return fd;
  }
}

std::string trusted_origins() {
  std::string origins;
  runtime::Schema schema;
  schema.list("dashboard_origins", &origins, "");
  (void)schema.load_environment();  // The gateway reports a wrong value.
  return origins;
}

// Serves until the pipe's other end, which the broker holds, is closed.
[[noreturn]] void serve_endpoints(const std::vector<Endpoint>& endpoints, int broker_pipe) {
  std::vector<std::unique_ptr<http::Server>> servers;
  for (const auto& [options, proxy] : endpoints) {
    auto server = http::Server::listen(options, proxy);
    if (server) servers.push_back(std::move(*server));
    if (!server) fmt::print(stderr, "A WebSocket port is off: {}\n", server.error().message);
  }
  char ignored = 0;
  while (::read(broker_pipe, &ignored, 1) != 0) {
  }
  ::_exit(0);
}

// Waits for a moment, and ends this process if the broker has ended.
void pause_with_broker(int broker_pipe) {
  pollfd end{broker_pipe, POLLIN, 0};
  if (::poll(&end, 1, 1000) > 0) ::_exit(0);
}

// Restarts the proxy, and keeps a copy of this process, which takes over if this one is killed.
[[noreturn]] void supervise_proxy(const std::vector<Endpoint>& endpoints, int broker_pipe) {
  pid_t self = ::getpid();
  ChildProcess proxy;
  for (pid_t standby = -1;; pause_with_broker(broker_pipe)) {
    if (proxy.wait(Milliseconds(0)))
      fmt::print(stderr, "The WebSocket proxy has failed, and restarts.\n");
    if (proxy.pid() == 0) {
      auto started = ChildProcess::fork([&] { serve_endpoints(endpoints, broker_pipe); });
      if (started) proxy = std::move(*started);
    }
    if (standby < 0 || ::waitpid(standby, nullptr, WNOHANG) != 0) standby = ::fork();
    if (standby != 0) continue;
    while (::getppid() == self) pause_with_broker(broker_pipe);
    std::construct_at(&proxy);  // That process has ended with its parent, so it must not be killed.
    self = ::getpid();
    standby = -1;
  }
}

// The supervisor is no ChildProcess, because its parent becomes Mosquitto, and the kernel sends no
// death signal once that has changed its user.
Status start_proxy(const std::vector<Endpoint>& endpoints) {
  std::array<int, 2> ends{};
  const pid_t supervisor = ::pipe(ends.data()) == 0 ? ::fork() : -1;
  if (supervisor < 0) return system_error("cannot start the WebSocket proxy");
  ::close(ends[supervisor == 0 ? 1 : 0]);
  if (supervisor > 0) return {};
  ::prctl(PR_SET_NAME, "hyps-websockets");
  (void)std::signal(SIGPIPE, SIG_IGN);
  (void)std::signal(SIGHUP, SIG_IGN);
  supervise_proxy(endpoints, ends[0]);
}

// Returns the listeners' inner ports.
Result<std::vector<int>> take_over_listeners(const BrokerSettings& settings) {
  std::vector<int> ports;
  std::vector<Endpoint> endpoints;
  for (const auto& listener : settings.websocket_listeners()) {
    HYPS_TRY(const int inner_port, reserve_inner_port());
    ports.push_back(inner_port);
    const auto fd = open_listener(listener);
    if (!fd) {  // The cluster works without the dashboard.
      fmt::print(
          stderr,
          "The dashboard and WebSockets on port {} are off ({}). To change the port, see the "
          "file table in docs/install.md.\n",
          listener.port, fd.error().message);
      continue;
    }
    endpoints.push_back(
        {{.address = {},
          .listening_socket = *fd,
          .max_connections = kMaxConnections,
          .timeout = Milliseconds(10'000),
          .certificate = listener.setting("certfile"),
          .key = listener.setting("keyfile")},
         {{"127.0.0.1", inner_port}, listener.setting("http_dir"), trusted_origins()}});
  }
  if (!endpoints.empty()) HYPS_CHECK(start_proxy(endpoints));
  return ports;
}

// Returns the path of a file in memory that survives exec().
Result<std::string> write_to_memory(const std::string& text) {
  const int fd = ::memfd_create("hyps-settings", 0);
  if (fd < 0 || ::write(fd, text.data(), text.size()) != std::ssize(text))
    return system_error("cannot keep the broker's settings");
  return fmt::format("/proc/self/fd/{}", fd);
}

// The plugin also replaces Mosquitto's clock and free(), which works only if it is loaded first.
void preload(std::string library) {
  if (library.find_first_of(" :") != std::string::npos)  // These separate the names in LD_PRELOAD.
    library = fmt::format("/proc/self/fd/{}", ::open(library.c_str(), O_RDONLY));
  const std::string libraries = library + " " + environment("LD_PRELOAD");
  ::setenv("LD_PRELOAD", libraries.c_str(), 1);  // NOLINT(concurrency-mt-unsafe)
}

}  // namespace

Status launch_broker(const std::filesystem::path& file, const std::filesystem::path& folder,
                     std::span<char*> command) {
  HYPS_TRY(const Blob text, read_file(file, kMaxSettingsBytes));
  BrokerSettings settings{std::string(text.text())};
  // A container's ports may be published on loopback alone.
  const bool is_confined =
      environment("HYPS_LOOPBACK_ONLY") != "true" && settings.confine_if_open();
  std::string copy = folder / "proxied.conf";
  if (command.empty()) {
    std::ifstream ports(folder / "inner-ports");
    const auto added = read_file(folder / "added.conf", kMaxSettingsBytes);
    return write_private_file(copy,
                              settings.with_inner_ports({std::istream_iterator<int>(ports), {}}) +
                                  std::string(added ? added->text() : ""));
  }
  if (is_confined)
    fmt::print(
        stderr,
        "The broker admits everybody, so it listens only on 127.0.0.1 (docs/security.md).\n");
  const std::filesystem::path plugin = broker::find_plugin();
  if (plugin.empty()) {
    return Error{ErrorKind::not_found,
                 fmt::format("the broker needs {}, which is not installed", broker::kPluginFile)};
  }
  // Without a policy, the gate would admit nobody.
  if (!settings.access_folder().empty()) HYPS_CHECK(certs::read_policy(settings.access_folder()));
  const std::filesystem::path lasting = environment("HYPS_SESSIONS_FOLDER");
  HYPS_TRY(const std::string session,
           session_settings(settings.all_lines(), plugin, lasting.empty() ? folder : lasting,
                            settings.access_folder()));
  HYPS_TRY(const auto ports, take_over_listeners(settings));
  preload(plugin);
  const std::string changed = settings.with_inner_ports(ports) + session;
  if (!write_private_file(copy, changed) || !write_private_file(folder / "added.conf", session) ||
      !write_private_file(folder / "inner-ports", fmt::format("{}", fmt::join(ports, " ")))) {
    // The disk may be full. A reload then finds no changes.
    HYPS_TRY(copy, write_to_memory(changed));
  }
  std::string option = "-c";
  std::vector<char*> words(command.begin(), command.end());
  words.insert(words.end(), {option.data(), copy.data(), nullptr});
  ::execvp(words[0], words.data());
  return system_error(fmt::format("cannot run {}", words[0]));
}

}  // namespace hyps::gateway

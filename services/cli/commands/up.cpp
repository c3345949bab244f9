// hyps up: a cluster of real processes on this machine, in the foreground.
#include <fmt/format.h>
#include <unistd.h>

#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <thread>

#include "common/base/file.hpp"
#include "common/base/private_folder.hpp"
#include "common/base/units.hpp"
#include "common/cluster/runtime/process.hpp"
#include "common/cluster/transport/probe.hpp"
#include "services/cli/cli.hpp"
#include "services/cli/cluster/client_connection.hpp"
#include "services/cli/install/control_node.hpp"
#include "services/cli/local/children.hpp"
#include "services/cli/local/cluster_note.hpp"
#include "services/cli/local/scratch_folder.hpp"
#include "services/cli/local/supervise.hpp"
#include "services/cli/local/up_ports.hpp"

namespace hyps::cli {

namespace {

namespace fs = std::filesystem;

struct UpOptions {
  int workers = 4;
  std::string memory = "256M";
  int threads = 1;
  int open_workers = 0;
  int control_nodes = 1;
  Ports ports;
  std::string folder;
  std::string parent;  // HOST:PORT
  std::string as;
  bool restart_workers = false;
};

// Settings as in deploy/mosquitto.conf, which explains them. Started by root it would become
// another user, at which the kernel forgets the death signal: it would outlive a killed `hyps up`.
std::string mosquitto_config(const Ports& ports, const fs::path& page) {
  const std::string browsers = fmt::format(
      "listener {} 127.0.0.1\nprotocol websockets\nhttp_dir {}\n", ports.page, page.string());
  return fmt::format(
      "listener {} 127.0.0.1\nallow_anonymous true\npersistence false\nset_tcp_nodelay true\n"
      "max_packet_size 17825792\nmax_inflight_messages 100\nmax_inflight_bytes 8388608\n"
      "max_queued_messages 20000\nmax_queued_bytes 134217728\n"
      "log_dest stderr\nlog_type error\nlog_type warning\n{}{}",
      ports.broker, ::geteuid() == 0 ? "user root\n" : "", page.empty() ? "" : browsers);
}

Result<std::string> find_mosquitto() {
  for (const char* path :
       {"/usr/sbin/mosquitto", "/usr/local/sbin/mosquitto", "/usr/bin/mosquitto"}) {
    if (fs::exists(path)) return std::string(path);
  }
  return Error{ErrorKind::not_found, "no mosquitto on this machine; run deploy/install.sh run"};
}

// The services' programs stand beside this one.
std::string program(const char* name) {
  std::error_code error;
  const fs::path self = fs::read_symlink("/proc/self/exe", error);
  return (self.parent_path() / name).string();
}

// The cluster's page, which is installed beside the programs; empty: it is not.
fs::path page_folder() {
  std::error_code error;
  const fs::path page = fs::canonical(program("../share/hyps/page"), error);
  return error ? fs::path() : page;
}

// What a manager is told whose cluster is one worker of a larger one.
Result<std::vector<std::string>> parent_settings(const UpOptions& options) {
  if (options.parent.empty()) return std::vector<std::string>{};
  HYPS_TRY(const BrokerAddress parent, find_broker(options.parent));
  std::vector<std::string> settings{"--set", "parent_host=" + parent.host, "--set",
                                    fmt::format("parent_port={}", parent.port)};
  if (!options.as.empty()) settings.insert(settings.end(), {"--set", "parent_id=" + options.as});
  return settings;
}

std::string setting(const std::string& key, const fs::path& value) {
  return key + "=" + value.string();
}

// The brokers of the control nodes from `first` on.
std::string broker_list(const std::vector<Ports>& nodes, std::size_t first = 0) {
  std::string list;
  for (std::size_t i = first; i < nodes.size(); ++i) {
    list += fmt::format("{}127.0.0.1:{}", list.empty() ? "" : ",", nodes[i].broker);
  }
  return list;
}

// With several control nodes, their processes are called c1-hub, c2-hub and so on.
std::string process_prefix(const std::vector<Ports>& nodes, std::size_t index) {
  return nodes.size() == 1 ? "" : fmt::format("c{}-", index + 1);
}

Status start_control_node(Children& children, const UpOptions& options, const fs::path& folder,
                          const std::vector<Ports>& nodes, std::size_t index) {
  const Ports& ports = nodes[index];
  const std::string prefix = process_prefix(nodes, index);
  // The first node keeps the folders of a single hub, so that a cluster in --dir can be converted.
  const auto path = [&](const std::string& name) {
    return folder / ((index > 0 ? prefix : "") + name);
  };
  const auto start = [&](const std::string& name, std::vector<std::string> command) {
    return children.start(prefix + name, std::move(command),
                          nodes.size() == 1 || options.restart_workers);
  };
  HYPS_TRY(const std::string mosquitto, find_mosquitto());
  const fs::path settings = path("hyps-mosquitto.conf");  // A mosquitto.conf may be the user's.
  HYPS_CHECK(write_file(settings, mosquitto_config(ports, page_folder())));
  HYPS_CHECK(start("mosquitto", {program("hyps-gateway"), "--launch-broker", settings,
                                 path("mosquitto"), mosquitto}));
  const std::string broker = fmt::format("broker_port={}", ports.broker);
  std::vector<std::string> hub{program("hyps-hub"),
                               "--set",
                               broker,
                               "--set",
                               setting("data_folder", path("hub")),
                               "--set",
                               fmt::format("metrics_port={}", ports.metrics)};
  std::vector<std::string> gateway{program("hyps-gateway"),
                                   "--set",
                                   broker,
                                   "--set",
                                   "http_address=127.0.0.1",
                                   "--set",
                                   fmt::format("http_port={}", ports.http),
                                   "--set",
                                   fmt::format("websocket_port={}", ports.page)};
  if (nodes.size() > 1) {
    hub.insert(hub.end(), {"--set", fmt::format("control_name=c{}", index + 1), "--set",
                           fmt::format("control_port={}", ports.control), "--set",
                           fmt::format("control_page_port={}", ports.page)});
    if (index > 0) hub.insert(hub.end(), {"--set", "control_join=" + broker_list(nodes)});
    gateway.insert(gateway.end(), {"--set", fmt::format("id=c{}", index + 1)});
  }
  HYPS_CHECK(start("hub", std::move(hub)));
  std::vector<std::string> manager{program("hyps-manager"), "--set", broker, "--set",
                                   setting("cache_dir", path("manager"))};
  HYPS_TRY(const auto parent, parent_settings(options));
  manager.insert(manager.end(), parent.begin(), parent.end());
  HYPS_CHECK(start("manager", std::move(manager)));
  HYPS_CHECK(start("voter", {program("hyps-voter"), "--set", broker}));
  return start("gateway", std::move(gateway));
}

Status start_services(Children& children, const UpOptions& options, const fs::path& folder,
                      const std::vector<Ports>& nodes) {
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    HYPS_CHECK(start_control_node(children, options, folder, nodes, i));
  }
  const std::string broker = fmt::format("broker_port={}", nodes[0].broker);
  // NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread runs yet.
  ::setenv("HYPS_BROKER_FALLBACKS", broker_list(nodes, 1).c_str(), 1);
  for (int i = 1; i <= options.workers; ++i) {
    const std::string name = fmt::format("w{}", i);
    const bool safe = i <= options.workers - options.open_workers;
    HYPS_CHECK(children.start(
        name,
        {program("hyps-worker"), "--set", broker, "--set", "id=" + name, "--set",
         "memory=" + options.memory, "--set", fmt::format("threads={}", options.threads), "--set",
         safe ? "zone=safe" : "zone=open", "--set", setting("cache_dir", folder / name)},
        options.restart_workers));
  }
  return {};
}

constexpr std::chrono::seconds kStartPatience{60};  // a slow machine may be busy besides

// An error's end: what `name` said last. Logs that are kept are named too.
std::string log_text(const Children& children, const UpOptions& options, const std::string& name,
                     std::string last_words) {
  if (!last_words.empty()) last_words.pop_back();  // the line's end
  std::string text = last_words.empty() ? "; its log is empty" : "; its log ends:\n" + last_words;
  std::error_code error;
  const fs::path folder = children.log_of(name).parent_path();
  if (fs::space(folder, error).available == 0 && !error) {
    text = "; the disk of " + folder.string() + " is full";
  }
  if (!options.folder.empty()) text += "\nfull log: " + children.log_of(name).string();
  return text;
}

Status check_alive(Children& children, const UpOptions& options) {
  for (const auto& death : children.reap(runtime::now().steady)) {
    return Error{ErrorKind::invalid,
                 fmt::format("{} does not start ({}){}", death.name, death.how,
                             log_text(children, options, death.name, death.last_words))};
  }
  return {};
}

// Waits until hub and workers are there; the cluster is of use from then on.
Status wait_until_up(const Cli& cli, Children& children, const UpOptions& options,
                     const Ports& ports) {
  const auto deadline = std::chrono::steady_clock::now() + kStartPatience;
  std::unique_ptr<Client> client;
  while (std::chrono::steady_clock::now() < deadline && !runtime::stop_requested().load()) {
    HYPS_CHECK(check_alive(children, options));
    if (!client) {
      auto connected = connect_client(cli, Milliseconds(2000));
      if (connected.ok()) client = std::move(*connected);
      continue;
    }
    const auto status = reply::ask<reply::ClusterStatus>(*client, {}, Milliseconds(2000));
    if (status.ok() && status->workers_online >= options.workers &&
        (options.control_nodes == 1 || (status->control && status->control->survives_failure)) &&
        bus::probe("127.0.0.1", ports.http, 1000)) {
      return check_alive(children, options);
    }
    std::this_thread::sleep_for(Milliseconds(100));
  }
  const std::string hub = options.control_nodes == 1 ? "hub" : "c1-hub";
  return Error{
      ErrorKind::disconnected,
      fmt::format("the hub and workers are not online after {} s{}", kStartPatience.count(),
                  log_text(children, options, hub, children.last_words_of(hub)))};
}

// Scripts read the lines "page" and "http", so only a terminal gets the short form.
void print_addresses(const std::vector<Ports>& nodes, const fs::path& folder) {
  const bool is_short = ::isatty(STDOUT_FILENO) == 1;
  const Ports& ports = nodes.front();
  if (nodes.size() == 1) {
    fmt::print("Dashboard{}: http://127.0.0.1:{}\n", is_short ? " and HTTP API" : "", ports.http);
  }
  for (std::size_t i = 0; nodes.size() > 1 && i < nodes.size(); ++i) {
    fmt::print("Dashboard and HTTP API of c{}: http://127.0.0.1:{}\n", i + 1, nodes[i].http);
  }
  fmt::print("\n");
  if (!page_folder().empty()) {
    fmt::print("page     http://127.0.0.1:{}{}\n", ports.page,
               is_short ? " (the dashboard without its actions)" : "");
  }
  if (!is_short) fmt::print("http     http://127.0.0.1:{}\n", ports.http);
  fmt::print("metrics  http://127.0.0.1:{}/metrics\n", ports.metrics);
  if (const auto inner = read_file(folder / "mosquitto/inner-ports", 100); inner && !is_short) {
    fmt::print("internal 127.0.0.1:{} (behind the WebSocket proxy)\n", inner->text());
  }
}

Result<int> run(Cli& cli, const UpOptions& options) {
  // It goes into the environment, so that a user with a proxy can override it.
  ::setenv("HYPS_LOOPBACK_ONLY", "true", 0);  // NOLINT(concurrency-mt-unsafe): before threads
  HYPS_TRY(const std::int64_t memory, parse_bytes(options.memory));
  if (options.control_nodes == 2) {
    return invalid("two control nodes cannot survive a failure; use --control-nodes 3");
  }
  if (options.control_nodes > 1 && !options.parent.empty()) {
    return invalid("a cluster with several control nodes cannot be a worker of a parent cluster");
  }
  if (options.control_nodes > 1) HYPS_CHECK(check_etcd_installed());
  std::unique_ptr<ScratchFolder> temporary;
  if (options.folder.empty()) temporary = std::make_unique<ScratchFolder>("hyps-up");
  const fs::path folder = options.folder.empty() ? temporary->path() : fs::absolute(options.folder);
  // A folder that exists may hold the user's other files. Each service closes its own part of it.
  std::error_code error;
  if (!fs::exists(folder, error)) error = create_private_folder(folder);
  if (!error) error = create_private_folder(folder / "logs");
  if (error)
    return Error{ErrorKind::io, "cannot create " + folder.string() + ": " + error.message()};
  HYPS_TRY(const auto nodes, choose_ports(options.ports, options.control_nodes, folder));
  const Ports& ports = nodes.front();
  runtime::install_signal_handlers();
  install_revive_handler();
  Children children(folder / "logs");
  HYPS_CHECK(start_services(children, options, folder, nodes));
  cli.broker = broker_list(nodes);
  ClusterNote note(cli.broker, children.pids());  // a command that is typed now waits for it
  HYPS_CHECK(wait_until_up(cli, children, options, ports));
  print_addresses(nodes, folder);
  fmt::print(
      "broker   {}\ndata     {}{}\nlogs     {}\nworkers  {} with {} and {} thread(s) each\n"
      "pids     ",
      cli.broker, folder.string(), temporary ? " (removed at the end; --dir keeps it)" : "",
      (folder / "logs").string(), options.workers, format_bytes(memory), options.threads);
  const char* separator = "";
  const auto print_pids = [&](std::initializer_list<const char*> services) {
    for (std::size_t i = 0; i < nodes.size(); ++i) {
      for (const char* service : services) {
        const std::string name = process_prefix(nodes, i) + service;
        fmt::print("{}{} {}", std::exchange(separator, ", "), name, children.pid_of(name));
      }
    }
  };
  print_pids({"mosquitto", "hub", "manager", "voter"});
  for (int i = 1; i <= options.workers; ++i) {
    fmt::print(", w{} {}", i, children.pid_of(fmt::format("w{}", i)));
  }
  print_pids({"gateway"});
  fmt::print("\n");
  fmt::print(
      "\nThe cluster is up; Ctrl-C ends it. In another terminal:\n"
      "  hyps deploy MODEL.onnx\n  hyps infer IMAGE\n  hyps watch\n");
  (void)std::fflush(stdout);
  supervise(children, note);
  fmt::print("stopping\n");
  return kOk;
}

}  // namespace

void add_up(Cli& cli) {
  auto options = std::make_shared<UpOptions>();
  const Arguments verb = cli.add_verb("up", "Start a local cluster in the foreground", false);
  verb.option("--workers", &options->workers, "Number of workers").between(1, 64).show_default();
  verb.option("--memory", &options->memory,
              "Memory budget of each worker for partitions, inputs and results")
      .check(problem_of_bytes, "BYTES")
      .show_default();
  verb.option("--threads", &options->threads, "Threads per worker; 0 uses all cores")
      .between(0, 256)
      .show_default();
  verb.option("--open", &options->open_workers, "Number of workers outside the safe zone")
      .between(0, 64);
  verb.option("--control-nodes", &options->control_nodes,
              "Number of control nodes: 1, or 3 to survive the loss of any one (needs etcd)")
      .between(1, 3)
      .show_default();
  verb.option("--port", &options->ports.broker, "Port of the broker; 0 picks a free port")
      .between(0, 65535);
  verb.option("--page-port", &options->ports.page, "Port of the dashboard; 0 picks a free port")
      .between(0, 65535);
  verb.option("--metrics-port", &options->ports.metrics,
              "Port of the Prometheus metrics; 0 picks a free port")
      .between(0, 65535);
  verb.option("--http-port", &options->ports.http,
              "Port of the HTTP API, which also serves the dashboard; 0 picks a free port")
      .between(0, 65535);
  verb.option("--dir", &options->folder,
              "Keep data and logs here [a temporary folder in $TMPDIR or /var/tmp]");
  verb.option("--parent", &options->parent,
              "Join the cluster at HOST:PORT, with this whole cluster acting as one worker");
  verb.option("--as", &options->as, "Worker name in the parent cluster [the host name]");
  verb.flag("--restart-workers", &options->restart_workers,
            "Restart crashed workers and, if there are three, control nodes. The services of a "
            "single control node are always restarted");
  cli.when_given(verb, [&cli, options] { return run(cli, *options); });
}

}  // namespace hyps::cli

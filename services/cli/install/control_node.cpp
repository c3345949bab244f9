#include "services/cli/install/control_node.hpp"

#include <fmt/format.h>

#include <thread>

#include "common/api/admin/api_key.hpp"
#include "common/base/child_process.hpp"
#include "common/base/file.hpp"
#include "common/base/text.hpp"
#include "common/base/units.hpp"
#include "common/cluster/runtime/memory_limit.hpp"
#include "common/cluster/runtime/process.hpp"
#include "services/cli/cluster/client_connection.hpp"
#include "services/control/files.hpp"

namespace hyps::cli {
namespace {

namespace fs = std::filesystem;

constexpr const char* kDefaultDataFolder = "/var/lib/hyps/hub";
constexpr Milliseconds kCopyTimeout{600'000};
constexpr Milliseconds kPollPeriod{200};

fs::path hub_data_folder() {
  const std::string given = setting_of("hub", "data_folder");
  return given.empty() ? kDefaultDataFolder : fs::path("/var/lib/hyps") / given;
}

fs::path control_folder() { return hub_data_folder() / control::kFolderName; }

std::string hub_problem() {
  const auto text = read_text_file(control_folder() / control::kProblemFile, 1U << 16U);
  return text ? *text : "";
}

}  // namespace

Status check_etcd_installed() {
  if (find_program("etcd")) return {};
  return Error{ErrorKind::not_found, "control nodes need etcd; run `sudo apt install etcd-server`"};
}

std::vector<Service> control_services(const OwnBroker& broker, Settings hub) {
  return {{"broker", {}, {}},
          {"hub",
           broker.settings_for(own_certificate_of("hub"), std::move(hub)),
           {{"data_folder", kDefaultDataFolder}, {"metrics_address", "0.0.0.0"}}},
          {"manager",
           broker.settings_for(own_certificate_of("manager")),
           {{"cache_dir", "/var/lib/hyps/manager"}}},
          {"voter", broker.settings_for(own_certificate_of("voter")), {}}};
}

Service serving_gateway(const OwnBroker& broker, const fs::path& certificate,
                        const std::string& id) {
  Settings settings = broker.settings_for(certificate, {{"id", id}});
  if (const auto port = own_page_port()) settings.emplace_back("websocket_port", *port);
  const bool was_joined = setting_of("gateway", "broker_host") != "127.0.0.1";
  if (was_joined && setting_of("gateway", "http_port") == "0")
    settings.emplace_back("http_port", kDefaultHttpPort);
  // The gateway follows a broker that has been restricted to one address.
  const std::string address = own_broker_address();
  if (address != "0.0.0.0" && setting_of("gateway", "http_address") != "127.0.0.1")
    settings.emplace_back("http_address", address);
  Settings defaults{{"http_address", address}};
  if (broker.is_secure)
    defaults.emplace_back("http_certificate", own_certificate_of("broker").string());
  return {"gateway", std::move(settings), std::move(defaults)};
}

Settings control_worker_defaults() {
  return {{"cache_dir", "/var/lib/hyps/worker"},
          {"memory", format_bytes(runtime::memory_limit_bytes() / 2)}};
}

bool is_control_node() {
  std::error_code ignored;
  return fs::exists(control_folder() / control::kStandbyFile, ignored);
}

std::string own_control_name() {
  const auto name = read_text_file(control_folder() / control::kNameFile, 256);
  return name ? *name : "";
}

bool is_joining() { return !is_control_node() && !hub_problem().empty(); }

Status set_store_aside() {
  HYPS_CHECK(stop_service("hub"));
  const fs::path folder = hub_data_folder();
  std::error_code error;
  if (!fs::exists(folder / "CURRENT", error)) return {};
  const std::string aside =
      fmt::format("{}.old-{}", folder.string(), runtime::now().unix_ms / 1000);
  fs::rename(folder, aside, error);
  if (error) {
    return Error{ErrorKind::io,
                 fmt::format("a control node joins with an empty store, but {} cannot be moved: {}",
                             folder.string(), error.message())};
  }
  fmt::print(stderr, "This machine's earlier store is now {}. You may delete it.\n", aside);
  return {};
}

std::string control_node_state(const reply::ClusterStatus& status, const std::string& name) {
  for (const auto& node : status.control.value_or(reply::Control()).nodes) {
    if (node.name == name) return node.state;
  }
  return {};
}

Result<std::string> wait_for_control_node(const Cli& cli, const std::string& name) {
  // A failed node can be replaced only after the leader has missed it for ten seconds.
  constexpr Milliseconds kRefusalTimeout{20'000};
  const Milliseconds start = runtime::now().steady;
  Milliseconds without_problem = start;
  for (; runtime::now().steady - start < kCopyTimeout && !runtime::stop_requested();
       std::this_thread::sleep_for(kPollPeriod)) {
    const std::string problem = hub_problem();
    if (problem.empty()) without_problem = runtime::now().steady;
    if (runtime::now().steady - without_problem > kRefusalTimeout) {
      return invalid(problem + ". Correct this and run the command again");
    }
    if (!is_control_node()) continue;
    const auto client = connect_client(cli, Milliseconds(2000));
    const auto status = client ? reply::ask<reply::ClusterStatus>(**client, {}, Milliseconds(2000))
                               : client.error();
    const std::string state = status ? control_node_state(*status, name) : "";
    if (state != "online" && (state != "learner" || status->control->nodes.size() > 2)) continue;
    const reply::Control& control = *status->control;
    return control.survives_failure
               ? "The cluster now survives the loss of any one machine.\n"
               : "The cluster is not redundant yet: " + control.problem + ".\n";
  }
  return Error{ErrorKind::disconnected,
               name + " has not caught up yet; see `hyps get status` and the hubs' logs"};
}

Status dissolve_control_nodes(bool is_forced) {
  if (!is_control_node()) return {};
  const fs::path request = control_folder() / control::kDissolveFile;
  std::error_code ignored;
  fs::remove(control_folder() / control::kProblemFile, ignored);
  HYPS_CHECK(write_file(request, is_forced ? "force" : "yes"));
  const Milliseconds deadline = runtime::now().steady + kCopyTimeout;
  for (; runtime::now().steady < deadline; std::this_thread::sleep_for(kPollPeriod)) {
    if (!is_control_node()) return {};
    if (const std::string problem = hub_problem(); !problem.empty()) return invalid(problem);
  }
  fs::remove(request, ignored);
  return Error{ErrorKind::disconnected, "the hub has not reacted; check that it is running"};
}

}  // namespace hyps::cli

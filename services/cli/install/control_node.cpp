#include "services/cli/install/control_node.hpp"

#include <fmt/format.h>
#include <yaml-cpp/yaml.h>

#include <algorithm>
#include <array>
#include <thread>

#include "common/api/admin/api_key.hpp"
#include "common/base/child_process.hpp"
#include "common/base/file.hpp"
#include "common/base/text.hpp"
#include "common/base/units.hpp"
#include "common/cluster/runtime/memory_limit.hpp"
#include "common/cluster/runtime/process.hpp"
#include "common/cluster/security/policy.hpp"
#include "services/cli/cluster/authority.hpp"
#include "services/cli/cluster/client_connection.hpp"
#include "services/cli/output/output_files.hpp"
#include "services/control/files.hpp"

namespace hyps::cli {
namespace {

namespace fs = std::filesystem;

constexpr const char* kDefaultDataFolder = "/var/lib/hyps/hub";
constexpr std::size_t kMaxCertificateFileBytes = 4U << 20U;
constexpr Milliseconds kCopyTimeout{600'000};
constexpr Milliseconds kPollPeriod{200};

fs::path hub_data_folder() {
  try {
    return fs::path("/var/lib/hyps") /
           YAML::LoadFile("/etc/hyps/hub.yaml")["data_folder"].as<std::string>();
  } catch (const YAML::Exception&) {
    return kDefaultDataFolder;
  }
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

std::vector<Service> control_services(const Settings& broker, bool is_secure, Settings hub) {
  const auto connected = [&](const std::string& name, Settings more = {}) {
    more.insert(more.begin(), broker.begin(), broker.end());
    if (is_secure) add_certificate(name, more);
    return more;
  };
  return {{"broker", {}, {}},
          {"hub",
           connected("hub", std::move(hub)),
           {{"data_folder", kDefaultDataFolder}, {"metrics_address", "0.0.0.0"}}},
          {"manager", connected("manager"), {{"cache_dir", "/var/lib/hyps/manager"}}},
          {"voter", connected("voter"), {}}};
}

Service serving_gateway(Settings settings, bool is_secure) {
  if (const auto port = own_page_port()) settings.emplace_back("websocket_port", *port);
  const bool was_joined = !has_settings("gateway", {{"broker_host", "127.0.0.1"}});
  if (was_joined && has_settings("gateway", {{"http_port", 0}})) {
    settings.emplace_back("http_port", kDefaultHttpPort);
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

Status install_cluster_certificates(const fs::path& from) {
  const fs::path to = kCertificates;
  // The broker reads its certificate and the revocation list only when it starts.
  const bool needs_restart =
      std::ranges::any_of(std::array{"broker/broker.crt"}, [&](const char* name) {
        const auto old = read_file(to / name, kMaxCertificateFileBytes);
        const auto given = read_file(from / name, kMaxCertificateFileBytes);
        return !old || !given || *old != *given;
      });
  for (const char* name : {"broker", "hub", "manager", "voter", "operator"}) {
    HYPS_CHECK(install_identity(from / name, to));
  }
  HYPS_CHECK(make_folder((to / certs::kPolicyFile).parent_path()));
  for (const char* name : {"ca.crt", certs::kPolicyFile}) {
    HYPS_TRY(const Blob file, read_file(from / name, kMaxCertificateFileBytes));
    HYPS_CHECK(write_private_file(to / name, file.text()));
  }
  return reload_broker(needs_restart);
}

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

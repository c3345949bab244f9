#include "services/cli/cluster/devices.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "common/base/file.hpp"
#include "common/plan/planning/stream.hpp"
#include "common/plan/planning/tuning.hpp"
#include "common/plan/profile/node_times.hpp"

namespace hyps::cli {

Result<std::vector<planning::Device>> workers_there(Client& client, const std::string& model) {
  HYPS_TRY(const auto reply, reply::list<reply::Worker>(client));
  HYPS_TRY(const auto status, reply::ask<reply::ClusterStatus>(client));
  planning::Hub hub{static_cast<double>(status.link_bytes_per_s),
                    static_cast<double>(status.disk_bytes_per_s), status.machine, status.cores};
  if (hub.disk_rate == 0) hub.disk_rate = planning::tuning::kCardWriteRate;
  std::vector<planning::Device> devices;
  std::map<WorkerId, double> shown;
  for (const auto& worker : reply) {
    if (!worker.online || worker.draining || worker.reputation.quarantined) continue;
    if (worker.model_gflops.contains(model))
      shown[WorkerId(worker.id)] = worker.model_gflops.at(model);
    devices.push_back({.id = WorkerId(worker.id),
                       .memory_bytes = static_cast<std::int64_t>(worker.memory_bytes),
                       .cores = static_cast<int>(worker.cores),
                       .safe_zone = worker.zone == "safe",
                       .gflops = worker.gflops,
                       .machine = worker.machine,
                       .part_of_machine = worker.part_of_machine,
                       .slowdown = std::max(1.0, worker.slowdown),
                       .sending_rate = static_cast<double>(worker.link_out_bytes_per_s),
                       .arriving_rate = static_cast<double>(worker.link_in_bytes_per_s),
                       .round_trip_s = worker.round_trip_ms / 1000,
                       .hub = hub});
  }
  if (devices.empty()) return Error{ErrorKind::overloaded, "no worker is online to plan for"};
  planning::take_model_speeds(shown, devices);
  return devices;
}

Status take_kept_profiles(Client& client, const cnn::Graph& graph,
                          std::vector<planning::Device>& devices) {
  for (planning::Device& device : devices) {
    const auto kept = client.query("profile", device.id.text);
    if (!kept) continue;  // The worker has none.
    const auto profile = profile::profile_from_json(kept->dump());
    if (!profile) return profile.error().about("the profile of " + device.id.text);
    HYPS_TRY(device.taken, profile::taken_by(graph, *profile));
  }
  return {};
}

Status add_alike(std::size_t count, std::vector<planning::Device>& devices) {
  const std::size_t present = devices.size();
  if (count < present) {
    return invalid(
        fmt::format("the cluster already has {} workers; with --cluster, --workers is the total "
                    "after adding some",
                    present));
  }
  for (std::size_t number = 1; devices.size() < count; ++number) {
    planning::Device added = devices[devices.size() % present];
    added.id = WorkerId("new" + std::to_string(number));
    if (std::ranges::count(devices, added.id, &planning::Device::id) > 0) continue;
    added.machine.clear();
    added.part_of_machine = 0;
    added.slowdown = 1;
    devices.push_back(std::move(added));
  }
  return {};
}

Status take_profile(const std::string& file, const cnn::Graph& graph,
                    std::vector<planning::Device>& devices) {
  HYPS_TRY(const Blob text, read_file(file, profile::kMostProfileBytes));
  const auto profile = profile::profile_from_json(std::string(text.text()));
  if (!profile) return profile.error().about(file);
  HYPS_TRY(const auto taken, profile::taken_by(graph, *profile));
  for (planning::Device& device : devices) device.taken = taken;
  return {};
}

Result<std::vector<planning::Device>> planning_devices(Client& client, const std::string& model,
                                                       const cnn::Graph& graph) {
  HYPS_TRY(auto devices, planning_devices(client, model));
  HYPS_CHECK(take_kept_profiles(client, graph, devices));
  return devices;
}

Result<std::vector<planning::Device>> planning_devices(Client& client, const std::string& model) {
  HYPS_TRY(auto devices, workers_there(client, model));
  const auto deployed = reply::ask<reply::ModelDetails>(client, model);
  const double image_bytes = deployed ? static_cast<double>(deployed->image_bytes) : 0;
  for (planning::Device& device : devices) {
    if (deployed && deployed->durability == "none") device.hub.disk_rate = 0;
    if (image_bytes > 0) device.picture_bytes = image_bytes;
  }
  return devices;
}

}  // namespace hyps::cli

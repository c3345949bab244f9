#include "services/cli/cluster/devices.hpp"

#include <algorithm>
#include <map>

#include "common/base/file.hpp"
#include "common/cluster/protocol/compat.hpp"
#include "common/plan/profile/node_times.hpp"

namespace hyps::cli {

Result<std::vector<planning::Device>> workers_there(Client& client, const std::string& model) {
  HYPS_TRY(const nlohmann::json reply, client.query("workers"));
  std::vector<planning::Device> devices;
  std::map<WorkerId, double> shown;
  for (const auto& worker : reply.at("workers")) {
    const auto reputation = worker.value("reputation", nlohmann::json::object());
    if (!worker.value("online", false) || worker.value("draining", false) ||
        reputation.value("quarantined", false)) {
      continue;
    }
    const auto speeds = worker.value("model_gflops", nlohmann::json::object());
    if (speeds.contains(model)) {
      shown[WorkerId(worker.at("id").get<std::string>())] = speeds.at(model).get<double>();
    }
    devices.push_back({.id = WorkerId(worker.at("id").get<std::string>()),
                       .memory_bytes = worker.at("memory_bytes").get<std::int64_t>(),
                       .cores = worker.value("cores", 1),
                       .safe_zone = worker.value("zone", "") == "safe",
                       .gflops = worker.value("gflops", 0.0),
                       .machine = worker.value("machine", ""),
                       .part_of_machine = worker.value("part_of_machine", 0.0),
                       .features = protocol::has_base_protocol_only(worker.value("arithmetic", ""))
                                       ? planning::kNoFeatures
                                       : planning::Features(),
                       .slowdown = std::max(1.0, worker.value("slowdown", 1.0)),
                       .sending_rate = worker.value("link_out_bytes_per_s", 0.0),
                       .arriving_rate = worker.value("link_in_bytes_per_s", 0.0),
                       .round_trip_s = worker.value("round_trip_ms", 0.0) / 1000});
  }
  if (devices.empty()) return Error{ErrorKind::overloaded, "no worker is online to plan for"};
  planning::take_model_speeds(shown, devices);
  return devices;
}

Status take_kept_profiles(Client& client, const cnn::Graph& graph,
                          std::vector<planning::Device>& devices) {
  for (planning::Device& device : devices) {
    const auto kept = client.query("profile", device.id.text);
    if (!kept) continue;  // none, or a hub that keeps none
    const auto profile = profile::profile_from_json(kept->dump());
    if (!profile) return profile.error().about("the profile of " + device.id.text);
    HYPS_TRY(device.taken, profile::taken_by(graph, *profile));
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
  HYPS_TRY(auto devices, workers_there(client, model));
  HYPS_CHECK(take_kept_profiles(client, graph, devices));
  HYPS_TRY(const nlohmann::json status, client.query("status"));
  const auto deployed = client.query("model", model);
  const double image_bytes = deployed ? deployed->value("image_bytes", 0.0) : 0;
  for (planning::Device& device : devices) {
    device.hub = {status.value("link_bytes_per_s", 0.0), status.value("disk_bytes_per_s", 0.0)};
    if (image_bytes > 0) device.picture_bytes = image_bytes;
  }
  return devices;
}

}  // namespace hyps::cli

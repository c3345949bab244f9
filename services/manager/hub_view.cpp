#include "services/manager/hub_view.hpp"

#include <algorithm>
#include <map>
#include <utility>

#include "common/cluster/protocol/like_workers.hpp"
#include "common/plan/planning/estimator.hpp"
#include "common/plan/planning/observed.hpp"
#include "common/plan/planning/stream.hpp"
#include "common/plan/planning/tuning.hpp"

namespace hyps::manager {

using protocol::ModelRecord;

namespace {

bool is_voted_in_int8(const protocol::Snapshot& snapshot, const ModelRecord& model) {
  const auto spec_named = [&](const std::string& name) {
    const auto second = std::ranges::find(snapshot.models, ModelName(name), &ModelRecord::name);
    return second == snapshot.models.end() ? nullptr : &second->spec;
  };
  return model.spec.replicas > 1 && model.spec.replica_mode != "standby" &&
         protocol::needs_like_workers(model.spec, spec_named);
}

// Keeps the largest group with one numerics fingerprint. It must be able to read the images.
void keep_largest_like_group(const protocol::Snapshot& snapshot, bool any_zone,
                             std::vector<planning::Device>& devices) {
  std::map<WorkerId, std::string> fingerprints;
  for (const protocol::WorkerState& worker : snapshot.workers)
    fingerprints[worker.info.id] = worker.info.arithmetic;
  std::map<std::string, std::pair<int, int>> sizes;
  for (const planning::Device& device : devices) {
    auto& [safe, all] = sizes[fingerprints[device.id]];
    safe += !device.quarantined && (device.safe_zone || any_zone) ? 1 : 0;
    ++all;
  }
  const auto largest =
      std::ranges::max_element(sizes, {}, [](const auto& entry) { return entry.second; });
  std::erase_if(devices, [&](const planning::Device& device) {
    return fingerprints[device.id] != largest->first;
  });
}

}  // namespace

bool HubView::take(const protocol::Snapshot& snapshot) {
  if (snapshot_ && snapshot.version < snapshot_->version && !any_version_) return false;
  any_version_ = false;
  snapshot_ = snapshot;
  for (const protocol::ModelReport& latest : snapshot.reports) {
    Report& report = reports_[latest.model];
    report.is_streaming = latest.is_streaming;
    report.avoided = latest.avoided;
    if (latest.picture_bytes > 0) report.picture_bytes = latest.picture_bytes;
    for (const auto& [worker, gflops] : latest.paces) report.gflops[worker] = gflops;
    if (latest.costs.steps.empty()) continue;
    report.costs = std::make_shared<const protocol::ObservedCosts>(
        report.costs ? planning::merged(latest.costs, *report.costs) : latest.costs);
  }
  names_.clear();
  plans_.clear();
  for (const ModelRecord& model : snapshot.models) {  // A successor follows its model.
    bool& needs_like_workers = reports_[model.name].needs_like_workers;
    needs_like_workers =
        (names_.contains(model.name) && needs_like_workers) || is_voted_in_int8(snapshot, model);
    names_.insert(model.name);
    plans_.insert(model.plan);
    reports_[model.name].any_zone = model.spec.any_zone;
    reports_[model.name].is_durable = model.spec.is_durable();
  }
  std::erase_if(reports_, [&](const auto& entry) { return !names_.contains(entry.first); });
  devices_.clear();
  for (const protocol::WorkerState& worker : snapshot.workers) {
    if (!worker.online || worker.draining) continue;
    devices_.push_back(planning::device_of(worker.info, worker.pace, worker.condition));
    devices_.back().quarantined = worker.quarantined;
  }
  return true;
}

std::vector<planning::Device> HubView::devices_with(const ModelName& model) const {
  std::vector<planning::Device> devices = devices_;
  if (!snapshot_ || !reports_.contains(model)) return devices;
  const Report& report = reports_.at(model);
  const auto is_avoided = [&](const planning::Device& device) {
    return std::ranges::count(report.avoided, device.id) > 0;
  };
  // If the whole safe zone fails, the model is probably at fault, and its jobs should say so.
  const auto can_serve = [&](const planning::Device& device) {
    return (device.safe_zone || report.any_zone) && !device.quarantined && !is_avoided(device);
  };
  if (std::ranges::any_of(devices, can_serve)) std::erase_if(devices, is_avoided);
  if (report.needs_like_workers) keep_largest_like_group(*snapshot_, report.any_zone, devices);
  const protocol::HubInfo& hub = snapshot_->hub;
  const double disk_rate = hub.disk_rate > 0 ? hub.disk_rate : planning::tuning::kCardWriteRate;
  for (planning::Device& device : devices) {
    device.hub = {hub.link_rate, report.is_durable ? disk_rate : 0, hub.machine, hub.cores};
    if (report.picture_bytes > 0) device.picture_bytes = static_cast<double>(report.picture_bytes);
    if (devices.size() > 1) device.observed = report.costs;  // One device leaves no choice.
  }
  if (!report.gflops.empty()) planning::take_model_speeds(report.gflops, devices);
  return devices;
}

bool HubView::omits_unlike_workers(const ModelName& model) const {
  return reports_.contains(model) && reports_.at(model).needs_like_workers &&
         devices_with(model).size() < devices_.size();
}

}  // namespace hyps::manager

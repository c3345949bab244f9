#include "services/manager/hub_view.hpp"

#include <algorithm>
#include <utility>

#include "common/cluster/protocol/compat.hpp"
#include "common/plan/planning/estimator.hpp"
#include "common/plan/planning/observed.hpp"
#include "common/plan/planning/stream.hpp"
#include "common/plan/planning/tuning.hpp"

namespace hyps::manager {

using protocol::ModelRecord;

void HubView::reset() {
  snapshot_.reset();
  capabilities_ = {};
  report_.reset();
}

HubView::Change HubView::take(const protocol::Message& message) {
  protocol::learn_capabilities(message, capabilities_);
  if (const auto* snapshot = std::get_if<protocol::Snapshot>(&message)) {
    if (take_snapshot(*snapshot)) return Change::placement;
  } else if (const auto* report = std::get_if<protocol::HubReport>(&message)) {
    report_ = *report;
  } else if (const auto* damaged = std::get_if<protocol::Damaged>(&message)) {
    damaged_ = {damaged->plans.begin(), damaged->plans.end()};
  } else if (const auto* paces = std::get_if<protocol::Paces>(&message)) {
    paces_.clear();
    for (const auto& [worker, pace] : paces->workers) paces_[worker] = pace;
  } else if (const auto* conditions = std::get_if<protocol::Conditions>(&message)) {
    conditions_.clear();
    for (const auto& [worker, condition] : conditions->workers) conditions_[worker] = condition;
  } else if (const auto* draining = std::get_if<protocol::Draining>(&message)) {
    draining_ = draining->workers;
  } else if (const auto* avoided = std::get_if<protocol::AvoidedWorkers>(&message)) {
    next_avoided_ = avoided->workers;
  } else if (const auto* own = std::get_if<protocol::SourceWorkers>(&message)) {
    source_workers_ = own->workers;
    return Change::placement;
  } else if (const auto* sizes = std::get_if<protocol::PictureSizes>(&message)) {
    // A hub that has just come up knows none.
    for (const auto& [model, bytes] : sizes->models) picture_bytes_[model] = bytes;
  } else if (const auto* shown = std::get_if<protocol::ModelPaces>(&message)) {
    for (const auto& [model, worker, gflops] : shown->paces) model_gflops_[model][worker] = gflops;
  } else if (const auto* costs = std::get_if<protocol::ObservedCosts>(&message)) {
    auto& known = observed_[costs->model];
    known = std::make_shared<const protocol::ObservedCosts>(known ? planning::merged(*costs, *known)
                                                                  : *costs);
  } else {
    return Change::foreign;
  }
  return Change::none;
}

bool HubView::take_snapshot(const protocol::Snapshot& snapshot) {
  auto avoided = std::exchange(next_avoided_, {});  // The list belongs to this snapshot alone.
  const bool older = snapshot_ && snapshot.version < snapshot_->version;
  if (older && !any_version_) return false;
  // Without its report the snapshot is incomplete. The next hello brings both again.
  if (report_ &&
      (report_->version != snapshot.version || report_->models.size() != snapshot.models.size())) {
    return false;
  }
  any_version_ = false;
  snapshot_ = snapshot;
  avoided_ = std::move(avoided);
  streaming_.clear();
  volatile_.clear();
  scaling_.clear();
  any_zone_.clear();
  names_.clear();
  plans_.clear();
  for (std::size_t i = 0; i < snapshot.models.size(); ++i) {
    ModelRecord& model = snapshot_->models[i];
    model.options = protocol::options_from_markers(model.files);
    names_.insert(model.name);
    plans_.insert(model.plan);
    if (!report_) continue;
    if (auto options = protocol::decode_options(report_->models[i].options)) {
      model.options = std::move(*options);
    }
    if (report_->models[i].is_streaming) streaming_.insert(model.name);
    if (!model.options.durable) volatile_.insert(model.name);
    if (model.options.any_zone) any_zone_.insert(model.name);
    if (model.options.scaled_jpeg) scaling_.insert(model.name);
  }
  devices_.clear();
  for (const protocol::WorkerState& worker : snapshot.workers) {
    const WorkerId& id = worker.info.id;
    if (!worker.online || std::ranges::count(draining_, id) > 0) continue;
    devices_.push_back(planning::device_of(worker.info, paces_[id], conditions_[id]));
    devices_.back().quarantined = worker.quarantined;
  }
  const auto is_removed = [&](const auto& entry) { return !names_.contains(entry.first); };
  std::erase_if(picture_bytes_, is_removed);
  std::erase_if(model_gflops_, is_removed);
  std::erase_if(observed_, is_removed);
  return true;
}

std::vector<planning::Device> HubView::devices_with(const ModelName& model) const {
  std::vector<planning::Device> devices = devices_;
  const auto is_avoided = [&](const planning::Device& device) {
    return std::ranges::count(avoided_, protocol::AvoidedWorker{model, device.id}) > 0;
  };
  // If the whole safe zone fails, the model is probably at fault, and its jobs should say so.
  const auto can_serve = [&](const planning::Device& device) {
    return (device.safe_zone || any_zone_.contains(model)) && !device.quarantined &&
           !is_avoided(device);
  };
  if (std::ranges::any_of(devices, can_serve)) std::erase_if(devices, is_avoided);
  if (const auto told = picture_bytes_.find(model); told != picture_bytes_.end()) {
    for (auto& device : devices) device.picture_bytes = static_cast<double>(told->second);
  }
  if (report_) {
    const double assumed =
        report_->disk_rate > 0 ? report_->disk_rate : planning::tuning::kCardWriteRate;
    const double disk_rate = volatile_.contains(model) ? 0 : assumed;
    const auto hub = paces_.contains(WorkerId()) ? paces_.at(WorkerId()) : protocol::Pace();
    for (auto& device : devices)
      device.hub = {report_->link_rate, disk_rate, hub.machine, hub.cores};
  }
  for (auto& device : devices)
    device.hub.overlaps = capabilities_.has(protocol::capability::kOverlaps);
  if (scaling_.contains(model) && snapshot_) {
    // Only the safe zone decodes images.
    for (const protocol::WorkerState& worker : snapshot_->workers) {
      if (!protocol::lacks_scaled_jpeg(worker.info.arithmetic)) continue;
      const auto device = std::ranges::find(devices, worker.info.id, &planning::Device::id);
      if (device != devices.end()) device->safe_zone = false;
    }
  }
  const auto shown = model_gflops_.find(model);
  if (shown != model_gflops_.end()) planning::take_model_speeds(shown->second, devices);
  // A single device leaves nothing to choose.
  if (const auto seen = observed_.find(model); seen != observed_.end() && devices.size() > 1) {
    for (auto& device : devices) device.observed = seen->second;
  }
  return devices;
}

}  // namespace hyps::manager

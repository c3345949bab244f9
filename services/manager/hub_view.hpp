// HubView: the cluster as the hub last described it. A description arrives as several messages that
// end with the snapshot, and earlier releases send only some of them.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "common/cluster/protocol/messages.hpp"
#include "common/plan/planning/planning.hpp"

namespace hyps::manager {

class HubView {
 public:
  enum class Change { foreign, none, placement };  // A foreign message is not meant for a manager.
  Change take(const protocol::Message& message);
  // The next snapshot counts whatever its version.
  void accept_any_version() { any_version_ = true; }
  // The hub or the connection is new, so the snapshot is out of date.
  void reset();

  [[nodiscard]] bool has_snapshot() const { return snapshot_.has_value(); }
  // Its models have their options. REQUIRES: has_snapshot().
  [[nodiscard]] const protocol::Snapshot& snapshot() const { return snapshot_.value(); }
  [[nodiscard]] const protocol::Capabilities& capabilities() const { return capabilities_; }
  [[nodiscard]] bool reports_load() const { return report_.has_value(); }
  [[nodiscard]] bool has_model(const ModelName& model) const { return names_.contains(model); }
  [[nodiscard]] bool has_plan(const PlanId& plan) const { return plans_.contains(plan); }
  [[nodiscard]] bool has_successor(const ModelName& model) const { return names_.count(model) > 1; }
  [[nodiscard]] bool is_streaming(const ModelName& model) const {
    return streaming_.contains(model);
  }
  [[nodiscard]] bool is_damaged(const PlanId& plan) const { return damaged_.contains(plan); }
  [[nodiscard]] const auto& source_workers() const { return source_workers_; }
  // The workers that are online and not draining.
  [[nodiscard]] const std::vector<planning::Device>& devices() const { return devices_; }
  // As they are for that model: what it is sent, and how fast they were with it.
  [[nodiscard]] std::vector<planning::Device> devices_with(const ModelName& model) const;

 private:
  bool take_snapshot(const protocol::Snapshot& snapshot);

  bool any_version_ = true;  // the next snapshot counts whatever its version
  std::optional<protocol::Snapshot> snapshot_;
  std::set<PlanId> plans_;
  std::set<PlanId> damaged_;
  std::map<WorkerId, protocol::Pace> paces_;
  std::map<WorkerId, protocol::Condition> conditions_;
  std::vector<WorkerId> draining_;
  std::vector<protocol::AvoidedWorker> avoided_;
  std::vector<protocol::AvoidedWorker> next_avoided_;  // For the snapshot that follows.
  std::vector<protocol::SourceWorker> source_workers_;
  std::map<ModelName, std::uint64_t> picture_bytes_;  // These three outlive a restart of the hub.
  std::map<ModelName, std::map<WorkerId, double>> model_gflops_;
  std::map<ModelName, std::shared_ptr<const protocol::ObservedCosts>> observed_;
  std::vector<planning::Device> devices_;  // online
  protocol::Capabilities capabilities_;
  std::optional<protocol::HubReport> report_;
  std::set<ModelName> streaming_;
  std::set<ModelName> any_zone_;
  std::set<ModelName> volatile_;  // The models without durability.
  std::set<ModelName> scaling_;   // The models that decode JPEGs at a reduced scale.
  std::multiset<ModelName> names_;
};

}  // namespace hyps::manager

// HubView: the cluster as the hub last described it.
#pragma once

#include <algorithm>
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
  // Returns false if the snapshot is outdated.
  bool take(const protocol::Snapshot& snapshot);
  // The next snapshot counts whatever its version.
  void accept_any_version() { any_version_ = true; }
  // The hub or the connection is new, so the snapshot is out of date.
  void reset() { snapshot_.reset(); }

  [[nodiscard]] bool has_snapshot() const { return snapshot_.has_value(); }
  // REQUIRES: has_snapshot().
  [[nodiscard]] const protocol::Snapshot& snapshot() const { return snapshot_.value(); }
  [[nodiscard]] bool has_model(const ModelName& model) const { return names_.contains(model); }
  [[nodiscard]] bool has_plan(const PlanId& plan) const { return plans_.contains(plan); }
  [[nodiscard]] bool has_successor(const ModelName& model) const { return names_.count(model) > 1; }
  [[nodiscard]] bool is_streaming(const ModelName& model) const {
    return reports_.contains(model) && reports_.at(model).is_streaming;
  }
  // These two require a snapshot.
  [[nodiscard]] bool is_damaged(const PlanId& plan) const {
    return std::ranges::count(snapshot().damaged, plan) > 0;
  }
  [[nodiscard]] bool has_refused_workers() const {
    return std::ranges::any_of(snapshot().workers, &protocol::WorkerState::refused);
  }
  // The workers that are online and not draining.
  [[nodiscard]] const std::vector<planning::Device>& devices() const { return devices_; }
  // As they are for that model: what it is sent, and how fast they were with it.
  [[nodiscard]] std::vector<planning::Device> devices_with(const ModelName& model) const;
  // Whether that leaves some out, because they cannot vote together with the others.
  [[nodiscard]] bool omits_unlike_workers(const ModelName& model) const;

 private:
  // Its last three members outlive a restart of the hub.
  struct Report {
    bool is_streaming = false;
    bool any_zone = false;
    bool needs_like_workers = false;
    bool is_durable = true;
    std::vector<WorkerId> avoided;
    std::uint64_t picture_bytes = 0;
    std::map<WorkerId, double> gflops;
    std::shared_ptr<const protocol::ObservedCosts> costs;
  };

  bool any_version_ = true;  // the next snapshot counts whatever its version
  std::optional<protocol::Snapshot> snapshot_;
  std::set<PlanId> plans_;
  std::multiset<ModelName> names_;
  std::map<ModelName, Report> reports_;
  std::vector<planning::Device> devices_;  // online
};

}  // namespace hyps::manager

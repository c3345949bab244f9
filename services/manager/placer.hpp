// Placer: keeps the routes of all plans up to date (README.md, "Placement").
#pragma once

#include <map>
#include <optional>

#include "services/manager/context.hpp"
#include "services/manager/routes.hpp"

namespace hyps::manager {

class Placer {
 public:
  explicit Placer(Context& context) : c_(context) {}

  void on_new_session() { sent_.clear(); }
  void on_cluster_changed();
  // Sends the routes that differ from those that the hub has.
  void reconcile();

 private:
  // The memory that models take on each worker, in routes of at least each priority.
  struct Usage {
    Held essential;
    Held with_helpers;
    Held with_copies;
    void add(const Usage& other, int times);
  };
  struct Sent {
    Routing routing;
    Milliseconds at{0};
  };
  struct StreamRoutes {
    PlanId plan;
    std::vector<protocol::Route> routes;
  };

  [[nodiscard]] bool knows_all_workers() const;
  void place_all();
  void place(const protocol::ModelRecord& model, const partition::Plan& plan, const Usage& others);
  [[nodiscard]] Routing wanted_routing(const protocol::ModelRecord& model, partition::Plan plan,
                                       const std::vector<protocol::Route>& old,
                                       const Usage& others) const;
  // What the hub has, or will have once the last message arrives.
  [[nodiscard]] Routing current_routing(const protocol::ModelRecord& model) const;
  // Where a stream's plan ran before, which is where its weights are. They have new epochs.
  [[nodiscard]] std::vector<protocol::Route> former_routes(const protocol::ModelRecord& model);
  [[nodiscard]] Usage usage_of(const protocol::ModelRecord& model,
                               const partition::Plan& plan) const;
  [[nodiscard]] std::vector<PartitionName> late_of(const protocol::ModelRecord& model) const;
  [[nodiscard]] Epoch highest_epoch(const std::vector<protocol::Route>& routes) const;

  Context& c_;
  std::map<PlanId, Sent> sent_;
  std::map<ModelName, StreamRoutes> streams_;  // Each model's latest.
  std::optional<Milliseconds> due_;
  Epoch max_epoch_ = 0;
};

}  // namespace hyps::manager

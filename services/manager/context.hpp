// Context: what the planners and the placer read, and where they put their effects.
#pragma once

#include <algorithm>
#include <map>
#include <string>

#include "common/base/time.hpp"
#include "common/plan/planning/policy.hpp"
#include "services/manager/events.hpp"
#include "services/manager/hub_view.hpp"

namespace hyps::manager {

struct CoreConfig {
  std::string id = "manager";
  Milliseconds settle{3000};  // How long workers have to register with a new hub.
  Milliseconds calm{30'000};  // How long a change of the devices must last before plans follow it.
  std::uint64_t incarnation = 0;  // It tells this process from others with the same ID.
};

// The references of spot checks are for the hub alone.
inline bool is_reference(const protocol::FileRef& file) { return file.name.starts_with("known-"); }

class Context {
 public:
  explicit Context(CoreConfig configuration) : config(std::move(configuration)) {}

  [[nodiscard]] bool has_settled() const { return now >= settled_at; }
  // The time since `start` for which the hub is known to have been reachable without a break.
  [[nodiscard]] Milliseconds online_since(Milliseconds start) const {
    return hub_heard_at - std::max(start, hub_returned_at);
  }
  // Returns null if the model has no plan, or an unreadable one.
  [[nodiscard]] const partition::Plan* plan_of(const protocol::ModelRecord& model);
  // Adds what a plan's JSON does not say: the replicas of its steps, and the mode `all`.
  [[nodiscard]] partition::Plan as_it_runs(const protocol::ModelRecord& model,
                                           partition::Plan plan) const;
  void forget_removed_plans();
  // The objective that was given or, by default, the one that the model's load calls for.
  [[nodiscard]] std::string objective_of(const protocol::ModelRecord& model) const;
  // Whether the model has no stream now, but would get another plan for one.
  [[nodiscard]] bool expects_stream(const protocol::ModelRecord& model) const;
  [[nodiscard]] planning::Deployment deployment_of(const protocol::ModelRecord& model) const;
  [[nodiscard]] planning::Policy policy_of(const protocol::ModelRecord& model,
                                           const partition::Plan& plan) const {
    return planning::policy_for(plan, deployment_of(model));
  }

  void publish(protocol::Message message) { effects.emplace_back(Publish{std::move(message)}); }
  void log(Log::Level level, std::string_view event, runtime::Fields fields) {
    effects.emplace_back(Log{level, std::string(event), std::move(fields)});
  }

  const CoreConfig config;
  HubView hub;
  Milliseconds now{0};
  Milliseconds settled_at{0};
  Milliseconds hub_heard_at{0};     // When the latest snapshot arrived.
  Milliseconds hub_returned_at{0};  // When the first one arrived after a break.
  Effects effects;

 private:
  std::map<PlanId, partition::Plan> plans_;
};

}  // namespace hyps::manager

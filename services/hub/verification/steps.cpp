#include "services/hub/verification/steps.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "common/cluster/voting/tally.hpp"

namespace hyps::hub {
namespace {

// Returns an empty string if the step can be voted on. Offline workers count, so that a failure or
// a restart never turns the vote off.
std::string remedy_for(const PlanState& plan, const partition::Partition& step) {
  const auto& routes = plan.routes_of(step.name);
  // With fewer replicas than the network, the step would stop a model that could still serve.
  const partition::Partition& voted = *partition::first_voted(plan.plan);
  const auto needed = std::clamp<std::ptrdiff_t>(
      std::ssize(plan.routes_of(voted.name)), voted.replication.quorum, voted.replication.replicas);
  const bool has_enough = std::ssize(routes) >= needed && routes.size() <= voting::kMaxCounting;
  // While the network lacks a quorum, the job cannot finish, and so the step can wait too.
  if (has_enough || std::ssize(plan.routes_of(voted.name)) < voted.replication.quorum) return {};
  return fmt::format("A vote needs {} workers with enough memory in the safe zone.",
                     voted.replication.replicas);
}

}  // namespace

void replicate_steps(State& s) {
  for (const auto& [id, plan] : s.plans) {
    const partition::Replication& wanted = plan.policy.steps;
    for (std::size_t i = 0; wanted.votes() && i < plan.declared().size(); ++i) {
      const partition::Partition& step = plan.declared()[i];
      if (partition::has_layers(step.kind)) continue;
      s.plans.set_replication(id, i,
                              remedy_for(plan, step).empty() ? wanted : partition::Replication());
    }
  }
}

std::vector<std::string> unvoted_step_warnings(const PlanState& plan) {
  if (!plan.policy.steps.votes()) return {};
  std::map<std::string, std::vector<std::string>> by_remedy;
  for (const partition::Partition& part : plan.declared()) {
    if (!partition::has_layers(part.kind)) {
      by_remedy[remedy_for(plan, part)].push_back(part.name.text);
    } else if (!part.replication.votes()) {
      by_remedy["Deploy it with --replicas."].push_back(part.name.text);
    }
  }
  std::vector<std::string> warnings;
  for (const auto& [remedy, names] : by_remedy) {
    if (remedy.empty()) continue;
    warnings.push_back(
        fmt::format("{} has no vote on {}, so one faulty worker can change its results. {}",
                    plan.model.text, fmt::join(names, ", "), remedy));
  }
  return warnings;
}

}  // namespace hyps::hub

#include "services/hub/api/outage.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "common/api/replies/story.hpp"
#include "services/hub/scheduler/objections.hpp"

namespace hyps::hub {

namespace {

// Whether the model lacks a plan, or a worker for one of its partitions.
bool needs_manager(const State& s, const protocol::ModelRecord& model) {
  const PlanState* plan = s.plans.find(model.plan);
  return plan == nullptr || !std::ranges::all_of(plan->declared(), [&](const auto& partition) {
           return has_workers(s, *plan, partition);
         });
}

}  // namespace

bool is_missing(const State& s, bus::Role role) {
  const bool is_voter = role == bus::Role::voter;
  const bool is_registered = is_voter ? !s.ballots.voters().empty() : !s.managers.online.empty();
  if (!s.io.is_connected() || !s.services.is_missing(role, is_registered, s.now.steady))
    return false;
  // A cluster without replicas may be run without a voter.
  return !is_voter || s.services.of(role).was_seen ||
         std::ranges::any_of(s.plans, [](const auto& one) {
           return partition::first_voted(one.second.plan) != nullptr;
         });
}

std::int64_t Outage::count_waiting(const State& s, Of of) {
  std::int64_t jobs = 0;
  for (const auto& [name, model] : s.models) {
    const PlanState* plan = s.plans.find(model.plan);
    const bool votes = plan != nullptr && partition::first_voted(plan->plan) != nullptr;
    if ((of != Of::voter || votes) && (of != Of::manager || needs_manager(s, model)))
      jobs += s.jobs.count(name).total();
  }
  return jobs;
}

std::string Outage::story() const {
  const bool is_one = waiting_ == 1;
  const std::string jobs =
      waiting_ == 0 ? "no job" : fmt::format("{} job{}", waiting_, is_one ? "" : "s");
  if (!length_)
    return fmt::format("{} So far, {} {} had to wait.", cause_, jobs,
                       waiting_ > 1 ? "have" : "has");
  // The images that arrive meanwhile are no jobs yet.
  const bool stops_all = of_ == Of::hub || of_ == Of::broker;
  return fmt::format("{} That lasted {}, during which {}{} had to wait.", cause_,
                     reply::duration_text(length_->count()),
                     stops_all ? "no result was delivered, and " : "", jobs);
}

}  // namespace hyps::hub

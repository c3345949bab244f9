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

bool Outage::affects(const State& s, Of of, const protocol::ModelRecord& model) {
  if (of == Of::manager) return needs_manager(s, model);
  const PlanState* plan = s.plans.find(model.plan);
  return of != Of::voter || (plan != nullptr && partition::first_voted(plan->plan) != nullptr);
}

std::int64_t Outage::count_waiting(const State& s, Of of) {
  std::int64_t jobs = 0;
  for (const auto& [name, model] : s.models) {
    if (affects(s, of, model)) jobs += s.jobs.count(name).total();
  }
  return jobs;
}

std::string Outage::story() const {
  const std::int64_t count = waiting_ + held_back_;
  const std::string jobs =
      count == 0 ? "no job" : fmt::format("{} job{}", count, count == 1 ? "" : "s");
  // A client may be holding images back, which the hub cannot know.
  const bool tells_jobs = count > 0 || !stops_all(of_);
  if (!length_) {
    return !tells_jobs ? cause_
                       : fmt::format("{} So far, {} {} had to wait.", cause_, jobs,
                                     count > 1 ? "have" : "has");
  }
  std::string effect = stops_all(of_) ? "no result was delivered" : "";
  if (tells_jobs) effect += (effect.empty() ? "" : ", and ") + jobs + " had to wait";
  return fmt::format("{} That lasted {}, during which {}.", cause_,
                     reply::duration_text(length_->count()), effect);
}

}  // namespace hyps::hub

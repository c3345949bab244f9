#include "services/hub/scheduler/electorate.hpp"

#include <algorithm>
#include <cmath>
#include <tuple>

#include "common/cluster/protocol/like_workers.hpp"
#include "common/cluster/voting/tally.hpp"
#include "common/plan/planning/replicas.hpp"
#include "services/hub/scheduler/objections.hpp"
#include "services/hub/scheduler/ranking.hpp"
#include "services/hub/tuning.hpp"

namespace hyps::hub {
namespace {

const protocol::ModelRecord* model_of_plan(const State& s, const PlanState& plan) {
  const protocol::ModelRecord* next = s.models.find(Place::successor, plan.model);
  return next != nullptr && next->plan == plan.id ? next : s.models.find(plan.model);
}

// The fields are in the order in which they rank a worker.
struct Holder {
  bool owes_input = false;  // It still has to vote on one of the task's inputs.
  bool is_unready = false;
  bool is_reserve = false;
  bool is_busy = false;
  bool is_unlike = false;  // Its numerics fingerprint differs from that of the preferred workers.
  double finish_ms = 0;
  std::int64_t runs = 0;
  double compute_ms = 0;
  Objection objection = Objection::none;
  const protocol::Route* route = nullptr;

  [[nodiscard]] auto rank() const {
    return std::tie(owes_input, is_unready, is_reserve, is_busy, is_unlike, finish_ms, runs);
  }
  [[nodiscard]] bool is_free() const { return !owes_input && !is_unready && !is_busy; }
};

Holder assess_holder(const State& s, const Task& task, const protocol::Route& route,
                     Objection objection) {
  const Worker& worker = s.workers.at(route.worker);
  const PlanState& plan = task.plan();
  const PartitionName name = declared_name(task.key().partition);
  const auto* runs =
      lookup(plan.own_runs, std::pair(plan.declared_index(task.index()), route.worker));
  return {.owes_input = !owed_votes(s, task, route.worker).empty(),
          .is_unready = !has_loaded(worker, plan.id, name) || !worker.late.empty() ||
                        s.health.failed_at(worker, plan, name).has_value(),
          .is_reserve = worker.reserves.contains({plan.id, name}),
          .is_busy = objection != Objection::none,
          .finish_ms = worker.credits.backlog_ms(s.now.steady),
          .runs = runs == nullptr ? 0 : *runs,
          .compute_ms = compute_ms(s, task, worker),
          .objection = objection,
          .route = &route};
}

// Votes with different fingerprints are compared by value, so their outputs would have to travel.
// REQUIRES: the holders are sorted.
void prefer_equal_fingerprints(const State& s, std::int64_t quorum, std::vector<Holder>& holders) {
  const auto fingerprint = [&](const Holder& holder) -> const std::string& {
    return s.workers.at(holder.route->worker).info.arithmetic;
  };
  const auto best = std::ranges::find_if(holders, [&](const Holder& holder) {
    return std::ranges::count(holders, fingerprint(holder), fingerprint) >= quorum;
  });
  for (Holder& holder : holders)
    holder.is_unlike = best == holders.end() || fingerprint(holder) != fingerprint(*best);
  std::ranges::stable_sort(holders, {}, &Holder::rank);
}

// The workers whose votes would count, best first.
std::vector<Holder> ranked_holders(const State& s, const Task& task) {
  std::vector<Holder> holders;
  double fastest_ms = HUGE_VAL;
  double slowest_regular_ms = 0;
  for (const protocol::Route& route : task.routes()) {
    const Objection objection = objection_to_task(s, task, route.worker, As::replica);
    if (!passes_by_itself(objection) || s.workers.is_quarantined(route.worker)) continue;
    const Holder& holder = holders.emplace_back(assess_holder(s, task, route, objection));
    fastest_ms = std::min(fastest_ms, holder.compute_ms);
    if (!holder.is_reserve) slowest_regular_ms = std::max(slowest_regular_ms, holder.compute_ms);
  }
  const double reading_ms = 1000 * static_cast<double>(task.partition().cost.weight_bytes) /
                            planning::tuning::kCardReadRate;
  for (Holder& holder : holders) {
    // A reserve replaces a worker that is slower even than reading the weights from a card.
    holder.is_reserve = holder.is_reserve && holder.compute_ms + reading_ms >= slowest_regular_ms;
    // Workers of similar speed take turns, so that each of them is checked.
    holder.finish_ms += std::max(holder.compute_ms, fastest_ms + tuning::kNoticeableMs);
  }
  std::ranges::stable_sort(holders, {}, &Holder::rank);
  if (partition::has_layers(task.partition().kind))
    prefer_equal_fingerprints(s, task.partition().replication.quorum, holders);
  return holders;
}

// Keeps the holders that compute the bits of the ballot's replicas or, before it opens, those of
// the best holder that has a quorum.
void keep_like_holders(const State& s, const Task& task, const Ballot* ballot,
                       std::vector<Holder>& holders) {
  if (!needs_like_voters(s, task)) return;
  std::erase_if(holders, [&](const Holder& holder) {
    return ballot != nullptr
               ? s.workers.at(holder.route->worker).info.arithmetic != ballot->fingerprint
               : holder.is_unlike;
  });
}

// Quarantined workers always take part, because that is how they regain trust. Returns false if
// the ballot should wait for one.
bool add_shadows(const State& s, const Task& task, std::vector<protocol::Route>& asked) {
  for (const protocol::Route& route : task.routes()) {
    if (!s.workers.is_quarantined(route.worker) || !owed_votes(s, task, route.worker).empty())
      continue;
    const Objection objection = objection_to_task(s, task, route.worker, As::replica);
    if (objection == Objection::none) {
      asked.push_back(route);
    } else if (passes_by_itself(objection)) {
      return false;
    }
  }
  return true;
}

}  // namespace

partition::Replication replication_of(const State& s, const PlanState& plan,
                                      const partition::Partition& partition) {
  const protocol::ModelRecord* model = model_of_plan(s, plan);
  const bool asks_all = model != nullptr && model->spec.asks_all_replicas();
  return asks_all ? partition.replication.asking_all() : partition.replication;
}

std::set<PartitionName> reserves_on(const State& s, const PlanState& plan, const Worker& worker) {
  const partition::Partition* voted = partition::first_voted(plan.plan);
  if (voted == nullptr || !replication_of(s, plan, *voted).has_reserves()) return {};
  planning::WorkersByPartition holders;
  for (const auto& [name, routes] : plan.routes) {
    for (const protocol::Route& route : routes) {
      const Worker* holder = s.workers.find(route.worker);
      if (holder != nullptr && holder->online && !s.workers.is_quarantined(route.worker))
        holders[name].push_back(route.worker);
    }
  }
  return planning::reserves_on(worker.device, plan.declared(), holders);
}

bool needs_like_voters(const State& s, const Task& task) {
  const protocol::ModelRecord* model = model_of_plan(s, task.plan());
  const auto spec_named = [&](const std::string& name) {
    const protocol::ModelRecord* second = s.models.find(ModelName(name));
    return second == nullptr ? nullptr : &second->spec;
  };
  return model != nullptr && partition::has_layers(task.partition().kind) &&
         protocol::needs_like_workers(model->spec, spec_named);
}

std::vector<protocol::Route> first_voters(const State& s, const Task& task) {
  const partition::Replication replication = replication_of(s, task.plan(), task.partition());
  const std::int64_t setbacks = task.failures() + task.tie().count;
  const std::ptrdiff_t wanted = setbacks > 0 ? replication.max_votes() : replication.runs();
  std::vector<Holder> holders = ranked_holders(s, task);
  keep_like_holders(s, task, nullptr, holders);
  // After a disagreement, the other workers that are free get their turn.
  if (const auto free = std::ranges::count_if(holders, &Holder::is_free);
      setbacks > 0 && free > wanted) {
    std::ranges::stable_sort(holders, std::greater(), &Holder::is_free);
    std::rotate(holders.begin(), holders.begin() + setbacks % free, holders.begin() + free);
  }
  std::vector<protocol::Route> asked;
  for (const Holder& holder : holders) {
    if (std::ssize(asked) == wanted) break;
    // Such a worker would lose the vote that it owes, so it is asked only if it is needed.
    const bool is_needed = std::ssize(asked) < replication.quorum || setbacks > 0;
    if (holder.owes_input && (!is_needed || holder.is_busy)) continue;
    if (holder.is_busy) return {};
    asked.push_back(*holder.route);
  }
  const std::int64_t least = s.now.steady < task.tie().repeat_at ? task.tie().votes + 1 : 0;
  if (std::ssize(asked) < std::max<std::int64_t>(replication.quorum, least) ||
      !add_shadows(s, task, asked))
    return {};
  return asked;
}

std::vector<protocol::Route> further_voters(const State& s, const Task& task,
                                            const Ballot& ballot) {
  const auto active = std::ranges::count_if(ballot.copies, [&](const auto& entry) {
    const Attempt& replica = entry.second;
    return replica.failure.empty() && (replica.done || !replica.is_late) &&
           !s.workers.is_quarantined(replica.worker);
  });
  const std::ptrdiff_t room = std::ptrdiff_t{voting::kMaxCounting} - std::ssize(ballot.copies);
  const std::ptrdiff_t missing = std::min(ballot.wanted - active, room);
  if (missing <= 0) return {};
  std::vector<protocol::Route> asked;
  std::vector<Holder> holders = ranked_holders(s, task);
  keep_like_holders(s, task, &ballot, holders);
  for (const Holder& holder : holders) {
    if (std::ssize(asked) < missing && holder.objection != Objection::suspect &&
        !ballot.copies.contains(holder.route->worker))
      asked.push_back(*holder.route);
  }
  return asked;
}

bool is_late(const State& s, const Task& task, const Ballot& ballot, const Attempt& replica) {
  const Worker* worker = s.workers.find(replica.worker);
  const Milliseconds elapsed = s.silence_since(replica.given);
  if (worker == nullptr || elapsed.count() <= s.config.straggler_after_ms) return false;
  double others_ms = HUGE_VAL;
  for (const auto& [id, other] : ballot.copies) {
    if (other.told)
      others_ms = std::min(others_ms, static_cast<double>((*other.told - other.given).count()));
  }
  const double own_ms = transfer_ms(task, *worker) + compute_ms(s, task, *worker);
  return static_cast<double>(elapsed.count()) >
         static_cast<double>(s.config.straggler_factor) *
             (replica.queued_ms + std::max(own_ms, others_ms));
}

}  // namespace hyps::hub

#include "services/hub/scheduler/ranking.hpp"

#include <algorithm>
#include <cmath>
#include <tuple>

#include "services/hub/scheduler/assignment.hpp"
#include "services/hub/scheduler/capacity.hpp"
#include "services/hub/scheduler/objections.hpp"
#include "services/hub/tuning.hpp"

namespace hyps::hub {
namespace {

using Health = Candidate::Health;

const std::vector<protocol::Route>& routes_of(const PlanState& plan, std::size_t index) {
  return plan.routes_of(plan.plan.partitions[index].name);
}

// The worker to which the image's source belongs, or else the one that the planner chose.
const protocol::Route* preferred_route(const State& s, const Task& task) {
  const auto& routes = task.routes();
  const auto owner = std::ranges::find_if(routes, [&](const protocol::Route& route) {
    const auto* worker = s.workers.find(route.worker);
    return worker != nullptr && worker->sources.contains(task.job().summary().source);
  });
  const bool follows_source =
      owner != routes.end() && !partition::is_sibling(task.partition().kind);
  return follows_source ? &*owner : routes.data();
}

Candidate assess(const State& s, const PlanState& plan, std::size_t index,
                 const protocol::Route& route) {
  const Worker& worker = s.workers.at(route.worker);
  const PartitionName& name = plan.plan.partitions[plan.declared_index(index)].name;
  Candidate candidate{.route = &route, .compute_ms = compute_ms(s, plan, index, worker)};
  if (const auto failed = s.health.failed_at(worker, plan, name)) {
    candidate.health = Health::failed;
    candidate.failed_at = *failed;
  } else if (worker.straggles_with) {
    candidate.health = Health::straggling;
  } else if (routes_of(plan, index).size() > 1 && !has_loaded(worker, plan.id, name)) {
    candidate.health = Health::loading;
  }
  return candidate;
}

void sort_best_first(std::vector<Candidate>& candidates) {
  std::ranges::stable_sort(candidates, {}, [](const Candidate& c) {
    return std::tuple(c.health, c.failed_at, c.finish_ms);
  });
}

// Every feature map of a pipeline needs the hub's processor, so a worker that shares it gets only
// the tasks that would wait elsewhere.
bool competes_with_hub(const State& s, const PlanState& plan, const Worker& worker) {
  return plan.policy.is_pipeline && !s.config.machine.empty() &&
         worker.device.machine == s.config.machine;
}

// Includes the tasks whose inputs are being relayed to the worker.
double backlog_ms(const State& s, const Worker& worker, const protocol::TaskKey& except) {
  double ms = worker.credits.backlog_ms(s.now.steady);
  for (const protocol::TaskKey& task : s.tensors.expected_tasks(worker.info.id, except)) {
    const auto* plan = s.plans.find(task.plan);
    const auto index = plan == nullptr ? std::nullopt : index_of(*plan, task.partition);
    if (index) ms += plan->costs.compute_ms(*index, worker.device, s.now.steady);
  }
  return ms;
}

}  // namespace

std::vector<Candidate> assess_all(const State& s, const PlanState& plan, std::size_t index) {
  std::vector<Candidate> candidates;
  for (const protocol::Route& route : routes_of(plan, index)) {
    if (objection_to_partition(s, plan, plan.plan.partitions[index], route.worker, As::alone) ==
        Objection::none) {
      candidates.push_back(assess(s, plan, index, route));
    }
  }
  return candidates;
}

void keep_worthwhile(std::vector<Candidate>& candidates, double max_slowdown) {
  if (candidates.empty()) return;
  const Candidate best = std::ranges::min(
      candidates, {}, [](const Candidate& c) { return std::pair(c.health, c.compute_ms); });
  std::erase_if(candidates, [&](const Candidate& c) {
    if (best.health > Health::loading) return false;
    return c.health > best.health || c.compute_ms > best.compute_ms * max_slowdown;
  });
}

bool rest_cpus(const State& s, std::vector<Candidate>& candidates) {
  const auto is_cpu = [&](const Candidate& c) {
    return abilities_of(s.workers.at(c.route->worker)).holds_partitions;
  };
  if (s.accelerators.empty()) return false;
  double cpu_ms = HUGE_VAL;
  for (const Candidate& c : candidates) {
    if (is_cpu(c) && c.health == Health::good) cpu_ms = std::min(cpu_ms, c.compute_ms);
  }
  const bool may_rest = std::ranges::any_of(candidates, [&](const Candidate& c) {
    if (is_cpu(c)) return false;
    const Accelerator& accelerator = s.accelerators.at(c.route->worker);
    return accelerator.keeps_up() && !accelerator.is_slower_than(cpu_ms);
  });
  if (may_rest) std::erase_if(candidates, is_cpu);
  return may_rest;
}

double cpu_latency_ms(const State& s, const PlanState& plan) {
  std::vector<double> finish_ms(plan.declared().size(), HUGE_VAL);
  std::map<WorkerId, double> busy_ms;
  for (std::size_t index = 0; index < finish_ms.size(); ++index) {
    double ready_ms = 0;
    for (const cnn::Value& input : plan.declared()[index].inputs) {
      const std::size_t* producer = lookup(plan.producer, input.name);
      if (producer != nullptr && *producer < index)
        ready_ms = std::max(ready_ms, finish_ms[*producer]);
    }
    WorkerId best;
    for (const Candidate& c : assess_all(s, plan, index)) {
      const WorkerId& id = c.route->worker;
      const double ms =
          c.compute_ms +
          std::max({ready_ms, busy_ms[id], s.workers.at(id).credits.backlog_ms(s.now.steady)});
      if (ms < finish_ms[index]) std::tie(finish_ms[index], best) = std::tie(ms, id);
    }
    busy_ms[best] = finish_ms[index];
  }
  return finish_ms.back();
}

double transfer_ms(const Task& task, const Worker& worker) {
  const WorkerId& id = worker.info.id;
  const auto will_have = [&](const std::string& name) {
    const std::size_t* index = lookup(task.plan().producer, name);
    return index != nullptr && task.job().task(*index).with(id) != nullptr;
  };
  const auto has = [&](const Tensor& tensor) {
    const bool is_kept =
        task.plan().policy.keeps_image && tensor.ref.tensor == partition::kImageTensor;
    return tensor.maker == id || (is_kept && tensor.has_other_reader(id, task.key().partition));
  };
  double bytes = 0;
  for (const auto& input : task.partition().inputs) {
    const Tensor* stored = lookup(task.job().tensors(), input.name);
    if (stored != nullptr ? has(*stored) : will_have(input.name)) continue;
    bytes += stored != nullptr ? static_cast<double>(stored->ref.bytes)
                               : static_cast<double>(input.bytes());
  }
  return 1000 * planning::transfer_s(worker.device, bytes);
}

bool is_overdue(const State& s, const Task& task, const Attempt& attempt, double factor,
                Milliseconds minimum) {
  const Milliseconds elapsed = s.silence_since(attempt.given);
  if (attempt.done || elapsed <= minimum) return false;
  if (abilities_of(s.workers.at(attempt.worker)).queues_tasks) return false;
  const auto turnaround =
      attempt.turnaround_ms ? attempt.turnaround_ms
                            : task.plan().costs.turnaround_ms(
                                  task.index(), s.workers.at(attempt.worker).device, s.now.steady);
  return turnaround &&
         static_cast<double>(elapsed.count()) > factor * (attempt.queued_ms + *turnaround);
}

std::vector<Candidate> rank(const State& s, const Task& task) {
  const protocol::Route* preferred = preferred_route(s, task);
  std::vector<Candidate> candidates;
  for (const protocol::Route& route : task.routes()) {
    if (task.with(route.worker) != nullptr) continue;
    const Objection objection = objection_to_task(s, task, route.worker, As::alone);
    if (!passes_by_itself(objection)) continue;
    const Worker& worker = s.workers.at(route.worker);
    const double backlog = backlog_ms(s, worker, task.key());
    Candidate& candidate = candidates.emplace_back(assess(s, task.plan(), task.index(), route));
    candidate.has_credit = objection == Objection::none;
    candidate.is_idle = backlog == 0 && worker.credits.queue().empty();
    candidate.finish_ms = std::max(backlog, transfer_ms(task, worker)) + candidate.compute_ms;
    if (candidate.is_idle && &route == preferred) candidate.finish_ms *= tuning::kPreference;
    if (competes_with_hub(s, task.plan(), worker)) candidate.finish_ms *= tuning::kHubPenalty;
  }
  // Any other worker than the holder of a resident input would make the job restart.
  const auto lacks_input = [&](const Candidate& c) {
    return std::ranges::any_of(task.partition().inputs, [&](const cnn::Value& input) {
      const Tensor* tensor = lookup(task.job().tensors(), input.name);
      return tensor != nullptr && tensor->location == Tensor::Location::worker &&
             !(tensor->holder && tensor->holder->worker == c.route->worker);
    });
  };
  if (!task.job().is_durable() && !std::ranges::all_of(candidates, lacks_input))
    std::erase_if(candidates, lacks_input);
  rest_cpus(s, candidates);
  sort_best_first(candidates);
  return candidates;
}

const protocol::Route* choose_route(const State& s, const Task& task) {
  const Task* stage = stage_to_follow(task);
  // If it is a poison task, that stage's workers wait for it instead.
  if (stage != nullptr && stage->is_waiting() && !s.suspects.contains(task.key())) return nullptr;
  std::vector<Candidate> candidates = rank(s, task);
  if (candidates.empty()) return nullptr;
  if (!candidates.front().has_credit) {
    const std::size_t jobs_per_worker =
        s.jobs.waiting(task.job().model()).size() / candidates.size();
    keep_worthwhile(candidates,
                    std::max(tuning::kMaxSlowdown, static_cast<double>(jobs_per_worker)));
  }
  const auto chosen = std::ranges::find_if(candidates, &Candidate::has_credit);
  return chosen == candidates.end() ? nullptr : chosen->route;
}

bool is_best_to_continue(const State& s, const Task& task, const Worker& worker) {
  if (task.routes().size() == 1) return true;
  std::vector<Candidate> candidates = rank(s, task);
  // No worker can start before the inputs exist.
  const double inputs_ms = worker.credits.backlog_ms(s.now.steady);
  const protocol::Route* preferred = preferred_route(s, task);
  for (Candidate& c : candidates) {
    const double own_ms = c.compute_ms * (c.route == preferred ? tuning::kPreference : 1);
    const double transfer = transfer_ms(task, s.workers.at(c.route->worker));
    c.finish_ms = c.route->worker == worker.info.id
                      ? inputs_ms + own_ms
                      : std::max(c.finish_ms, inputs_ms + transfer + own_ms);
  }
  sort_best_first(candidates);
  return !candidates.empty() && candidates.front().route->worker == worker.info.id;
}

}  // namespace hyps::hub

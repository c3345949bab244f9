#include "services/hub/dispatch/ahead.hpp"

#include <algorithm>

#include "common/messaging/parcel.hpp"
#include "services/hub/dispatch/results.hpp"
#include "services/hub/scheduler/objections.hpp"
#include "services/hub/scheduler/ranking.hpp"
#include "services/hub/scheduler/resident.hpp"
#include "services/hub/tasks/assignment.hpp"

namespace hyps::hub {

namespace {

using partition::Partition;
using Names = std::set<std::string>;

bool are_small(const std::vector<cnn::Value>& values) {
  return std::all_of(values.begin(), values.end(), [](const auto& value) {
    return value.bytes() <= static_cast<std::int64_t>(bus::kSmallTensorBytes);
  });
}

bool are_among(const std::vector<cnn::Value>& values, const Names& made) {
  return std::all_of(values.begin(), values.end(),
                     [&](const auto& value) { return made.contains(value.name); });
}

void add(Names& made, const Partition& partition) {
  for (const auto& output : partition.outputs) made.insert(output.name);
}

// The worker's route, if it may compute the partition alone.
const protocol::Route* own_route(const State& s, const PlanState& plan, const Partition& partition,
                                 const WorkerId& worker) {
  const bool is_eligible =
      !partition.replication.votes() &&
      objection_to_partition(s, plan, partition, worker, As::alone) == Objection::none;
  return is_eligible ? route_to(plan, partition.name, worker) : nullptr;
}

// nullptr: the ledger does not know that this worker does it ahead.
Attempt* done_ahead(State& s, const WorkerId& worker, const protocol::TaskKey& key, Epoch epoch) {
  const auto at = s.jobs.find_task(key);
  if (!at || !at->is_running()) return nullptr;
  Attempt* chained = at->task().chained();
  const bool is_it = chained != nullptr && chained->epoch == epoch && chained->worker == worker;
  return is_it ? chained : nullptr;
}

// All that came of it ahead is here, and waits.
bool is_done_ahead(const Task& task) {
  return task.chained() != nullptr && task.chained()->is_complete();
}

void adopt(State& s, const TaskPlace& at) {
  const Attempt ahead = at.task().unchain();
  const protocol::Route* route = own_route(s, at.plan(), at.partition(), ahead.worker);
  if (route == nullptr || route->epoch != ahead.epoch) return;
  const Digest inputs = protocol::digest_of_inputs(inputs_of(*at.job, at.partition()));
  if (ahead.done->made_of != inputs) return;  // one of them was made once more
  Attempt& given = at.task().dispatch(begin_attempt(s, at, *route));
  given.given -=
      std::chrono::duration_cast<Milliseconds>(std::chrono::microseconds(ahead.done->compute_us));
  given.made_of = inputs;
  on_task_done(s, ahead.worker, *ahead.done);
  for (const auto& [tensor, received] : ahead.received) {
    on_tensor(s, ahead.worker,
              {ahead.done->task, ahead.epoch, tensor, received.data, received.digest});
  }
}

}  // namespace

void let_go_on(State& s, const TaskPlace& at, const WorkerId& id) {
  const Worker* worker = s.workers.find(id);
  const PlanState& plan = at.plan();
  const auto& partitions = plan.plan.partitions;
  const bool may_go_on = worker != nullptr &&
                         worker->capabilities.has(protocol::capability::kChaining) &&
                         s.suspects.empty() && !partitions[at.index].replication.votes();
  if (!may_go_on) return;
  Names made;
  add(made, partitions[at.index]);
  bool small = are_small(partitions[at.index].outputs);
  for (std::size_t i = at.index + 1; i < partitions.size(); ++i) {
    const Partition& next = partitions[i];
    Task& task = at.job->tasks[i];
    if (!task.is(Task::State::idle) || !are_among(next.inputs, made) || next.overlaps) continue;
    const protocol::Route* route = own_route(s, plan, next, id);
    if (route == nullptr || !is_best_to_continue(s, plan, *at.job, i, id)) continue;
    // A chained task would send all its outputs.
    if (!resident_outputs(s, *at.job, i, *worker).empty()) continue;
    small = small && are_small(next.outputs);
    protocol::GoOn order{key_of(*at.job, next), route->epoch, {}, !small};
    for (const auto& input : next.inputs) order.inputs.push_back(input.name);
    s.io.send_worker(id, std::move(order));
    task.chain({.worker = id, .epoch = route->epoch});
    add(made, next);
  }
}

bool take_ahead(State& s, const WorkerId& worker, const protocol::TaskDone& done) {
  Attempt* ahead = done_ahead(s, worker, done.task, done.epoch);
  if (ahead == nullptr) return false;
  ahead->report(done, s.now.steady);
  adopt_ahead(s, done.task.job);
  return true;
}

bool take_ahead(State& s, const WorkerId& worker, const bus::Arrival& arrival) {
  Attempt* ahead = done_ahead(s, worker, arrival.task, arrival.epoch);
  if (ahead == nullptr || arrival.data.size() > bus::kSmallTensorBytes) return false;
  const PlanState& plan = *s.plans.find(arrival.task.plan);
  if (!has_tensor(plan.plan.find(arrival.task.partition)->outputs, arrival.tensor)) return false;
  ahead->receive(arrival);
  adopt_ahead(s, arrival.task.job);
  return true;
}

bool is_ahead(const Job& job) {
  return std::any_of(job.tasks.begin(), job.tasks.end(), is_done_ahead);
}

void adopt_ahead(State& s, const JobId& id) {
  Job* job = s.jobs.find(id);
  const PlanState* plan = job == nullptr ? nullptr : job->plan;
  if (plan == nullptr || s.ballots.has_unconfirmed(id)) return;
  for (std::size_t i = 0; i < job->tasks.size(); ++i) {
    const bool is_ready = job->summary.state == JobState::running && is_done_ahead(job->tasks[i]) &&
                          inputs_stored(*job, plan->plan.partitions[i]);
    if (is_ready) adopt(s, {job, i});
  }
}

}  // namespace hyps::hub

#include "services/hub/tasks/orders.hpp"

#include "services/hub/jobs/jobs.hpp"
#include "services/hub/tasks/estimates.hpp"
#include "services/hub/tasks/room.hpp"
#include "services/hub/votes/ballot_ends.hpp"
#include "services/hub/votes/owed_votes.hpp"

namespace hyps::hub {

Attempt give(State& s, Job& job, std::size_t index, const protocol::Route& route,
             const WorkerId& taken_from) {
  const PlanState& plan = *s.find_plan(job.summary.plan);
  const auto& partition = plan.plan.partitions[index];
  const protocol::TaskKey key = key_of(job, partition);
  forgo_votes_on_inputs(s, key.job, plan, partition, route.worker);
  Worker& worker = *s.find_worker(route.worker);
  const double queued_ms = worker.credits.backlog_ms(s.now.steady);
  take_credit(s, worker, job, index);
  TimelineEvent started;
  started.event = "started";

  started.worker = route.worker.text;
  if (!taken_from.text.empty())
    started.detail = "taken from " + taken_from.text + ", where it was queued";
  for (const PartitionName& stage : protocol::stages_of(partition.name)) {
    started.partition = stage.text;
    note_and_tell(s, job, started);
  }
  Attempt holding{.worker = route.worker,
                  .epoch = route.epoch,
                  .given = s.now.steady,
                  .queued_ms = queued_ms,
                  .turnaround_ms = plan.costs.turnaround_ms(index, host_of(worker), s.now.steady),
                  .as_suspect = s.suspects.contains(key)};
  holding.lease.begin(s.now.steady);
  return holding;
}

void send_order(State& s, const Job& job, const partition::Partition& partition,
                const Order& order) {
  const protocol::TaskKey key = key_of(job, partition);
  protocol::Run run{key, order.epoch, inputs_of(job, partition), order.digests_only};
  run.shared = {order.shared.begin(), order.shared.end()};
  s.send_worker(order.worker, std::move(run));
  if (!order.with_inputs) return;
  for (const auto& input : partition.inputs) {
    if (order.but_for.contains(input.name) || order.shared.contains(input.name)) continue;
    s.effects.emplace_back(
        SendCheckpoint{order.worker, key, order.epoch, job.stored.at(input.name)});
  }
}

void on_input_sent(State& s, const InputSent& input) {
  Attempt* holding = find_copy(s, input.task, input.worker);
  if (const auto at = find_task(s, input.task)) {
    Attempt* given = at->job->tasks[at->index].with(input.worker);
    if (given != nullptr) holding = given;
  }
  if (holding != nullptr && input.at >= holding->given) holding->sent = input.at;
}

namespace {

void send_again(State& s, const TaskPlace& at, const WorkerId& worker, bool with_inputs) {
  const PlanState* plan = s.find_plan(at.job->summary.plan);
  Attempt* dispatch = at.job->tasks[at.index].with(worker);
  if (plan == nullptr || dispatch == nullptr) return;
  dispatch->lease.sent = s.now.steady;
  dispatch->shares = dispatch->shares && !with_inputs;
  const auto& partition = plan->plan.partitions[at.index];
  dispatch->made_of = protocol::digest_of_inputs(inputs_of(*at.job, partition));
  send_order(s, *at.job, partition,
             {.worker = worker, .epoch = dispatch->epoch, .with_inputs = with_inputs});
}

}  // namespace

void ask_again(State& s, const TaskPlace& at, const WorkerId& worker) {
  send_again(s, at, worker, false);
}
void send_task(State& s, const TaskPlace& at, const WorkerId& worker) {
  send_again(s, at, worker, true);
}

void resend_tasks(State& s, const WorkerId& worker) {
  for (auto& [sequence, job] : s.jobs) {
    for (std::size_t i = 0; i < job.tasks.size(); ++i) {
      if (job.tasks[i].state == Task::State::dispatched) send_task(s, {&job, i}, worker);
    }
  }
  resend_copies(s, worker);
}

}  // namespace hyps::hub

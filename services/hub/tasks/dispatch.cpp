#include "services/hub/tasks/dispatch.hpp"

#include <algorithm>

#include "services/hub/jobs/jobs.hpp"
#include "services/hub/jobs/newest.hpp"
#include "services/hub/tasks/ahead.hpp"
#include "services/hub/tasks/crowds.hpp"
#include "services/hub/tasks/fusion.hpp"
#include "services/hub/tasks/objections.hpp"
#include "services/hub/tasks/orders.hpp"
#include "services/hub/tasks/quick.hpp"
#include "services/hub/tasks/ranking.hpp"
#include "services/hub/tasks/rebalance.hpp"
#include "services/hub/tasks/relays.hpp"
#include "services/hub/tasks/room.hpp"
#include "services/hub/tasks/shared_inputs.hpp"
#include "services/hub/tasks/sources.hpp"
#include "services/hub/votes/ballot_ends.hpp"
#include "services/hub/votes/ballots.hpp"
#include "services/hub/workers/failures.hpp"
#include "services/hub/workers/reputations.hpp"

namespace hyps::hub {

namespace {

// DeepThings' baselines, which have no queue of tiles, take one image after another.
bool has_fixed_tiles(const partition::Plan& plan) {
  return std::any_of(plan.partitions.begin(), plan.partitions.end(), [](const auto& part) {
    return part.kind == partition::Kind::tile && !part.worker.empty();
  });
}

bool shares_work(const PlanState& plan) {
  return std::ranges::any_of(plan.routes, [&](const auto& entry) {
    return entry.second.size() > 1 && !plan.plan.find(entry.first)->replication.votes();
  });
}

// A stream of images is to keep every worker of its plan busy, with another one in its hands; and
// so are several images at a time, where workers share partitions.
std::int64_t in_flight(State& s, const PlanState& plan) {
  if (has_fixed_tiles(plan.plan)) return 1;
  if (plan.plan.objective != partition::Objective::throughput && !shares_work(plan)) {
    return s.config.jobs_in_flight;
  }
  std::map<WorkerId, std::int64_t> batches;  // the largest of each worker
  for (const auto& [name, routes] : plan.routes) {
    const auto* partition = plan.plan.find(name);
    for (const auto& route : routes) {
      const Worker* worker = s.find_worker(route.worker);
      if (partition == nullptr || worker == nullptr) continue;
      std::int64_t& batch = batches[route.worker];
      batch = std::max(batch, batch_of(*worker, *partition));
    }
  }
  std::int64_t credits = 0;
  for (const auto& [worker, batch] : batches) credits += s.config.worker_credits * batch;
  return std::max(s.config.jobs_in_flight, credits);
}

void start_jobs(State& s) {
  std::map<ModelName, std::int64_t> running;
  std::map<Line, std::int64_t> of_source;  // of those whose newest picture is wanted
  std::map<PlanId, std::int64_t> unsent;   // Fused camera frames that have no worker yet.
  for (const auto& [place, job] : s.jobs) {
    if (job.summary.state != JobState::running || job.held_result) continue;
    ++running[job.summary.model];
    if (!job.summary.keeps_newest) continue;
    ++of_source[line_of(job.summary)];
    if (job.is_fused && job.tasks.back().state == Task::State::idle) ++unsent[job.summary.plan];
  }
  for (auto& [name, jobs] : s.waiting) {
    const auto* model = s.find_model(name);
    const PlanState* plan = model == nullptr ? nullptr : s.find_plan(model->plan);
    if (plan == nullptr || jobs.empty()) continue;
    const std::int64_t limit = in_flight(s, *plan);
    const auto can_start = [&, &waiting = jobs](std::uint64_t place) {
      const Job& job = waiting.at(place);
      if (job.summary.state != JobState::waiting) return false;  // it is still being written
      if (!job.summary.keeps_newest) return true;
      return should_fuse(s, *plan, job) ? count_hungry_workers(s, *plan, job) > unsent[plan->id]
                                        : of_source[line_of(job.summary)] < most_of_source(*plan);
    };
    while (may_start(s, *plan, running[name], limit)) {
      const auto place = s.queues[name].next(can_start);
      if (!place) break;
      Job& job = jobs.at(*place);
      if (job.summary.keeps_newest) ++of_source[line_of(job.summary)];
      note_source(s, job.summary);
      set_state(s, job, JobState::running);
      bind_plan(job, *plan);
      if (job.summary.keeps_newest && should_fuse(s, *plan, job)) ++unsent[plan->id];
      ++running[name];
      s.status_due = true;
    }
  }
}

bool makes_answer(const partition::Partition& partition) {
  return std::any_of(partition.outputs.begin(), partition.outputs.end(),
                     [](const auto& output) { return output.name == partition::kAnswerTensor; });
}

// Its worker is trusted, and this one is none of those that are checked all the same.
bool skips_vote(State& s, Task& task, const protocol::TaskKey& key, const protocol::Route* route) {
  if (route == nullptr || find_ballot(s, key) != nullptr) return false;
  if (!is_trusted(s, route->worker)) return false;
  const auto one_in = static_cast<std::uint64_t>(s.config.check_one_in);
  if (!task.is_checked) task.is_checked = s.random.below(one_in) == 0;
  return !*task.is_checked;
}

void dispatch_tasks_of(State& s, Job& job) {
  const PlanState* plan = s.find_plan(job.summary.plan);
  if (plan == nullptr) return;
  choose_fusion(s, *plan, job);
  for (std::size_t i = 0; i < job.tasks.size(); ++i) {
    Task& task = job.tasks[i];
    const auto& partition = plan->plan.partitions[i];
    if (!is_ready(*plan, job, i) || task.not_before > s.now.steady) continue;
    if (makes_answer(partition) && has_unconfirmed(s, job.summary.id)) continue;
    const protocol::Route* route = choose_route(s, *plan, job, i);
    if (partition.replication.votes() && !skips_vote(s, task, key_of(job, partition), route)) {
      open_or_continue(s, job, i);
    } else if (route != nullptr) {
      dispatch(s, {&job, i}, *route);
    }
  }
}

}  // namespace

void schedule(State& s) {
  start_jobs(s);
  for (auto& [sequence, job] : s.jobs) {
    if (job.summary.state == JobState::running) dispatch_tasks_of(s, job);
  }
  steal_waiting_tasks(s);
}

void dispatch(State& s, const TaskPlace& at, const protocol::Route& route,
              const WorkerId& taken_from) {
  Job& job = *at.job;
  const PlanState& plan = *s.find_plan(job.summary.plan);
  const auto& partition = plan.plan.partitions[at.index];
  Task& task = job.tasks[at.index];
  const protocol::TaskKey key = key_of(job, partition);
  if (route != plan.routes.at(partition.name).front()) keep_extra_workers(s, key);
  Attempt given = give(s, job, at.index, route, taken_from);
  Order order{.worker = route.worker,
              .epoch = route.epoch,
              .but_for = use_relays(s, job, key, route.worker, route.epoch),
              .shared = shared_inputs(s, job, plan, at.index, route.worker)};
  for (const std::string& tensor : order.but_for) order.shared.erase(tensor);
  given.made_of = protocol::digest_of_inputs(inputs_of(job, partition));
  given.shares = !order.shared.empty();
  task.state = Task::State::dispatched;
  task.dispatches.push_back(std::move(given));
  task.ahead.reset();
  let_go_on(s, at, route.worker);
  send_order(s, job, partition, order);
}

}  // namespace hyps::hub

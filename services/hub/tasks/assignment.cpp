#include "services/hub/tasks/assignment.hpp"

#include <cmath>

#include "services/hub/jobs/timeline.hpp"
#include "services/hub/scheduler/estimates.hpp"
#include "services/hub/scheduler/owed_votes.hpp"
#include "services/hub/scheduler/quick.hpp"
#include "services/hub/tasks/replicas.hpp"

namespace hyps::hub {

namespace {

void forgo_votes_on_inputs(State& s, const TaskPlace& at, const WorkerId& worker) {
  for (const auto& key :
       tasks_of_owed_votes(s, at.job->summary.id, at.plan(), at.partition(), worker)) {
    lose_copy(s, key, worker,
              "the worker receives the result as an input, so its vote no longer counts");
    s.io.send_worker(worker, protocol::Forget{key});
  }
}

void take_credit(State& s, const TaskPlace& at, const Worker& worker) {
  const Milliseconds transfer(std::llround(transfer_ms(at.plan(), *at.job, at.index, worker)));
  s.workers.credits(worker.info.id)
      .take({at.key(), compute_ms(s, at.plan(), at.index, worker), s.now.steady + transfer,
             at.job->summary.keeps_newest, s.now.steady},
            most_quick_tasks(s, *at.job, at.plan(), at.index, worker.info.id) > 0);
}

}  // namespace

Attempt begin_attempt(State& s, const TaskPlace& at, const protocol::Route& route,
                      const WorkerId& taken_from) {
  forgo_votes_on_inputs(s, at, route.worker);
  const Worker& worker = s.workers.at(route.worker);
  Attempt attempt{
      .worker = route.worker,
      .epoch = route.epoch,
      .given = s.now.steady,
      .queued_ms = worker.credits.backlog_ms(s.now.steady),
      .turnaround_ms = at.plan().costs.turnaround_ms(at.index, worker.device, s.now.steady),
      .as_suspect = s.suspects.contains(at.key())};
  attempt.lease.begin(s.now.steady);
  take_credit(s, at, worker);
  TimelineEvent started;
  started.event = "started";
  started.worker = route.worker.text;
  if (!taken_from.empty())
    started.detail = "taken from " + taken_from.text + ", where it was queued";
  if (at.task().reuses())
    started.detail += taken_from.empty() ? "reuses overlaps" : "; reuses overlaps";
  for (const PartitionName& stage : protocol::stages_of(at.partition().name)) {
    started.partition = stage.text;
    note_and_tell(s, *at.job, started);
  }
  return attempt;
}

}  // namespace hyps::hub

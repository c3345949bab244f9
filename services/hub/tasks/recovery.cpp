#include "services/hub/tasks/recovery.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "services/hub/jobs/jobs.hpp"
#include "services/hub/jobs/release.hpp"
#include "services/hub/jobs/timeline.hpp"
#include "services/hub/scheduler/resident.hpp"
#include "services/hub/tasks/delivery.hpp"
#include "services/hub/tasks/replicas.hpp"
#include "services/hub/tasks/suspects.hpp"

namespace hyps::hub {

bool is_awaited(const State& s, const WorkerId& worker, const protocol::TaskKey& key) {
  const auto at = s.jobs.find_task(key);
  // An answer's job is closing while the answer is being written, which a full disk may put off.
  const bool storing = at && at->task().is(Task::State::storing);
  if (storing && at->task().with(worker) != nullptr) return true;
  if (const Attempt* copy = s.ballots.find_replica(key, worker)) {
    const Ballot& ballot = *s.ballots.find(key);
    // A late vote may still lead to questions about its values.
    const bool is_over = ballot.stored && ballot.decided && ballot.answered == ballot.number;
    return copy->is_open() || (copy->failure.empty() && !is_over);
  }
  if (!at || storing) return false;
  const Task& task = at->task();
  if (!at->is_running()) return false;
  // A late heartbeat or result must not cause a second Forget, which would drop resident bands.
  if (task.is(Task::State::stored)) return has_resident_outputs(*at->job, at->partition());
  if (task.is(Task::State::voting)) return false;  // it has no copy of it, see above
  if (!task.is(Task::State::idle)) return task.with(worker) != nullptr;
  // Not given to anybody now (the hub was started anew): it will be given to this one again, which
  // then need not begin anew.
  return route_to(at->plan(), key.partition, worker) != nullptr;
}

void take_back(State& s, const TaskPlace& at, const WorkerId& worker, const std::string& why,
               TakeBack how) {
  s.workers.release_credit(worker, at.key());
  lose_copy(s, at.key(), worker, why);
  if (how != TakeBack::lost) s.io.send_worker(worker, protocol::Forget{at.key()});
  at.task().end_attempt(worker);
  come_back(s, at, worker, why, how);
}

void request_backup_worker(State& s, const protocol::TaskKey& task) {
  if (s.crowds.request_backup({task.plan, task.partition}, s.now.steady)) s.due.snapshot = true;
}

void fail_attempt(State& s, const TaskPlace& at, const WorkerId& worker, const std::string& why) {
  s.workers.note_failure(worker, at.key(), s.now.steady);
  request_backup_worker(s, at.key());
  take_back(s, at, worker, why, TakeBack::failed);
}

void come_back(State& s, const TaskPlace& at, const WorkerId& worker, const std::string& why,
               TakeBack how) {
  Job& job = *at.job;
  const auto& partition = at.partition();
  Task& task = at.task();
  task.requeue();
  if (how == TakeBack::failed) {
    task.count_failure();
    task.postpone(s.now.steady + Milliseconds(s.config.retry_delay_ms * task.failures()));
  } else if (how != TakeBack::unsent) {
    task.count_loss();
  }
  ++job.summary.recoveries;
  ++s.tally.models[job.summary.model].recovered;
  s.due.schedule = true;
  s.io.log(Log::Level::warn, "task.recovered",
           {{"job", job.summary.id.text},
            {"partition", partition.name.text},
            {"worker", worker.text},
            {"why", why}});
  note_and_tell(s, job,
                {.event = "recovered",
                 .partition = protocol::main_stage_of(partition.name).text,
                 .worker = worker.text,
                 .detail = why});
  if (task.failures() >= s.config.max_attempts || task.losses() > s.config.max_losses) {
    fail_job(s, job,
             fmt::format("{} did not succeed in {} tries; last error: {}", partition.name.text,
                         task.failures() + task.losses(), why));
  }
}

void resend_tasks(State& s, const WorkerId& worker) {
  for (auto& [sequence, job] : s.jobs.active()) {
    for (std::size_t i = 0; i < job.tasks.size(); ++i) {
      Attempt* attempt = job.tasks[i].running_on(worker);
      if (attempt != nullptr) send_request(s, {&job, i}, *attempt, Inputs::all);
    }
  }
  for (const auto& key : s.ballots.keys()) resend_copy(s, key, worker);
}

void lose_tasks(State& s, const WorkerId& worker, const std::string& why) {
  const auto computing = believed_computing(s, worker);
  for (auto& [sequence, job] : s.jobs.active()) {
    for (std::size_t i = 0; i < job.tasks.size(); ++i) {
      if (job.tasks[i].running_on(worker) != nullptr) {
        take_back(s, {&job, i}, worker, why, TakeBack::lost);
      }
    }
  }
  for (const auto& key : s.ballots.keys()) lose_copy(s, key, worker, why);
  if (computing) suspect(s, *computing, worker);
}

void take_moved_tasks(State& s, const PlanState& plan) {
  for (auto& [sequence, job] : s.jobs.active()) {
    if (job.summary.plan != plan.id) continue;
    for (std::size_t i = 0; i < job.tasks.size(); ++i) {
      if (!job.tasks[i].is(Task::State::dispatched)) continue;
      for (const WorkerId& worker : job.tasks[i].workers()) {
        if (!job.tasks[i].is(Task::State::dispatched)) break;  // the job has failed
        if (route_to(plan, plan.plan.partitions[i].name, worker) != nullptr) continue;
        take_back(s, {&job, i}, worker, "the partition was assigned to another worker",
                  TakeBack::moved);
      }
    }
  }
  lose_moved_copies(s, plan);
}

namespace {

// Takes it back from the worker it was given to, or from all of its replicas.
void give_up(State& s, const TaskPlace& at, const std::string& why, TakeBack how) {
  if (s.ballots.is_undecided(at.key())) return end_vote(s, at, why, how);
  for (const WorkerId& worker : at.task().workers()) {
    if (at.is_running()) take_back(s, at, worker, why, how);
  }
}

// Those that were given the tensor before it was found damaged: they could not be sent again, nor
// could the other members of a quorum be asked for what they have made of it.
void take_back_consumers(State& s, Job& job, const std::string& tensor) {
  for (std::size_t i = 0; i < job.tasks.size(); ++i) {
    const auto& partition = partition_of(job, i);
    if (!has_tensor(partition.inputs, tensor)) continue;
    const Task& task = job.tasks[i];
    if (task.is(Task::State::dispatched) || task.is(Task::State::voting)) {
      give_up(s, {&job, i}, "its input " + tensor + " is being recomputed", TakeBack::moved);
    }
    if (task.is(Task::State::idle)) close_ballot(s, key_of(job, partition));
  }
}

// What the partition before it made is gone: it is computed again.
void undo(State& s, Job& job, const std::string& tensor, const std::string& why) {
  const PlanState& plan = *job.plan;
  const auto producer = plan.producer.find(tensor);
  if (producer == plan.producer.end()) {
    return fail_job(s, job, "the stored input is damaged; send it again: " + why);
  }
  job.remade = true;
  take_back_consumers(s, job, tensor);
  if (job.summary.state != JobState::running) return;
  job.stored.erase(tensor);
  Task& task = job.tasks[producer->second];
  if (task.is(Task::State::stored)) {
    task.reset();
    --job.summary.stored;
  }
  delete_feature_maps(s, job.summary.id, {tensor});
  ++job.summary.recoveries;
  ++s.tally.models[job.summary.model].recovered;
  note_and_tell(s, job,
                {.event = "recovered",
                 .partition = plan.plan.partitions[producer->second].name.text,
                 .detail = fmt::format("its stored output {} is damaged: {}", tensor, why)});
}

}  // namespace

void on_input_not_sent(State& s, const InputNotSent& event) {
  const auto at = s.jobs.find_task(event.task);
  if (!at) return;
  Job& job = *at->job;
  const Task& task = job.tasks[at->index];
  const Attempt* copy = s.ballots.find_replica(event.task, event.worker);
  const bool voting = task.is(Task::State::voting) && copy != nullptr && copy->is_awaited() &&
                      copy->epoch == event.epoch;
  const Attempt* dispatch = task.with(event.worker);
  const bool dispatched =
      task.is(Task::State::dispatched) && dispatch != nullptr && dispatch->epoch == event.epoch;
  if (!voting && !dispatched) return;
  // Nobody's failure: all that is unfinished is sent when the broker is back.
  if (event.error.kind == ErrorKind::disconnected) return;
  const bool gone =
      event.error.kind == ErrorKind::corrupt || event.error.kind == ErrorKind::not_found;
  const bool is_full = event.error.kind == ErrorKind::overloaded;
  give_up(s, *at, "its input could not be sent: " + event.error.message,
          gone      ? TakeBack::moved
          : is_full ? TakeBack::unsent
                    : TakeBack::failed);
  if (job.summary.state != JobState::running) return;
  if (gone) return undo(s, job, event.tensor, event.error.message);
  at->task().postpone(s.now.steady + Milliseconds(s.config.retry_delay_ms));
}

void on_tensor_lost(State& s, const TensorLost& event) {
  const auto at = s.jobs.find_task(event.tensor.task);
  if (!at) return;
  Task& task = at->task();
  const auto attempts = task.attempts();
  const auto lost = std::ranges::find(attempts, event.tensor.epoch, &Attempt::epoch);
  if (!task.is(Task::State::dispatched) || lost == attempts.end()) return;
  s.io.log(Log::Level::warn, "result.broken",
           {{"job", event.tensor.task.job.text},
            {"partition", event.tensor.task.partition.text},
            {"why", event.error.message}});
  if (!lost->may_ask_again(s.now.steady)) return;
  send_request(s, *at, *task.with(lost->worker), Inputs::none);
}

void restart_timeouts(State& s) {
  for (auto& [sequence, job] : s.jobs.active()) {
    for (Task& task : job.tasks) task.restart_timeouts(s.now.steady);
  }
  s.ballots.restart_timeouts(s.now.steady);
}

void expire_tasks(State& s) {
  if (!s.io.is_connected()) return;
  expire_ballots(s);
  const Milliseconds result_timeout(s.config.result_timeout_ms);
  const Milliseconds task_timeout(s.config.task_timeout_ms);
  for (auto& [sequence, job] : s.jobs.active()) {
    for (std::size_t i = 0; i < job.tasks.size(); ++i) {
      for (const WorkerId& worker : job.tasks[i].workers()) {
        if (!job.tasks[i].is(Task::State::dispatched)) continue;
        const Attempt& given = *job.tasks[i].with(worker);
        if (given.done && s.silence_since(given.done_at) > result_timeout) {
          take_back(s, {&job, i}, worker, "its outputs did not arrive in time", TakeBack::moved);
        } else if (s.silence_since(given.given) > task_timeout) {
          fail_attempt(s, {&job, i}, worker, "the task timed out");
        }
      }
    }
  }
}

}  // namespace hyps::hub

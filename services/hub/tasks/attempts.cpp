#include "services/hub/tasks/attempts.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>

#include "services/hub/scheduler/capacity.hpp"
#include "services/hub/scheduler/objections.hpp"
#include "services/hub/scheduler/ranking.hpp"

namespace hyps::hub {

Attempts::Attempts(State& state, JobStore& store, Lifecycle& lifecycle, Delivery& delivery,
                   Replicas& replicas)
    : Rules(state),
      jobs_(state.jobs),
      workers_(state.workers),
      ballots_(state.ballots),
      suspects_(state.suspects),
      scale_out_(state.crowds),
      health_(state.health),
      store_(store),
      lifecycle_(lifecycle),
      delivery_(delivery),
      replicas_(replicas) {}

template <typename Visit>
void Attempts::for_each_task(Visit visit) {
  for (auto& [place, job] : jobs_.active()) {
    for (Task& task : job.tasks()) visit(task);
  }
}

// Records the attempts that were lost while the hub was down. A surviving worker has lost nothing
// if it gets its task back, and a replica may not have registered yet.
void Attempts::record_interrupted(Task& task, const WorkerId& next) {
  const std::vector<PartitionName> stages = task.stages();
  const PartitionName& stage = stages[stages.size() / 2];
  for (const Maker& holder : task.job().take_interrupted(stage)) {
    const Worker* worker = workers_.find(holder.worker);
    const bool is_gone = worker == nullptr || (worker->known && !worker->online) ||
                         worker->info.incarnation != holder.incarnation;
    if (!is_gone && (holder.worker == next || task.is_replicated())) continue;
    lifecycle_.record_recovery(task.job(), stage.text, holder.worker,
                               is_gone ? "the worker was lost while the hub was down"
                                       : "the hub restarted, and chose another worker");
  }
}

Attempt Attempts::begin(Task& task, Attempt attempt, const WorkerId& taken_from) {
  if (task.job().summary().recoveries > 0) record_interrupted(task, attempt.worker);
  for (const protocol::TaskKey& vote : owed_votes(s_, task, attempt.worker)) {
    replicas_.lose(vote, attempt.worker,
                   "the worker receives the result as an input, so its vote no longer counts");
    io_.send_worker(attempt.worker, protocol::Forget{vote});
  }
  const Worker& worker = workers_.at(attempt.worker);
  const Milliseconds now = s_.now.steady;
  attempt.given = now;
  attempt.queued_ms = worker.credits.backlog_ms(now);
  attempt.turnaround_ms = task.plan().costs.turnaround_ms(task.index(), worker.device, now);
  attempt.as_suspect = suspects_.contains(task.key());
  attempt.lease.begin(now);
  const Milliseconds transfer(std::llround(transfer_ms(task, worker)));
  workers_.credits(attempt.worker)
      .take({task.key(), compute_ms(s_, task, worker), now + transfer, task.job().is_frame(), now},
            attempt.has_joined || max_small_tasks(s_, task, worker) > 0);
  TimelineEvent started{.event = EventKind::started, .worker = attempt.worker.text};
  started.facts.taken_from = taken_from.text;
  if (!taken_from.empty())
    started.detail = "taken from " + taken_from.text + ", where it was queued";
  if (task.reuses()) started.detail += taken_from.empty() ? "reuses overlaps" : "; reuses overlaps";
  for (const PartitionName& stage : task.stages()) {
    started.partition = stage.text;
    lifecycle_.record(task.job(), started);
  }
  return attempt;
}

// ---- Revoking attempts --------------------------------------------------------------------------

void Attempts::revoke(Task& task, const WorkerId& worker, const std::string& why, Cause cause) {
  workers_.release_credit(worker, task.key());
  replicas_.lose(task.key(), worker, why);
  if (cause != Cause::lost) io_.send_worker(worker, protocol::Forget{task.key()});
  lifecycle_.end_attempt(task, worker);
  lifecycle_.requeue(task, worker, why, cause);
}

void Attempts::revoke_all(Task& task, const std::string& why, Cause cause) {
  if (ballots_.is_undecided(task.key())) return replicas_.abort_vote(task, why, cause);
  for (const WorkerId& worker : task.workers()) {
    if (task.job().is(JobState::running)) revoke(task, worker, why, cause);
  }
}

void Attempts::fail(Task& task, const WorkerId& worker, const std::string& why) {
  if (!abilities_of(workers_.at(worker)).is_exact) {
    task.job().avoid_accelerators();
    return revoke(task, worker, why, Cause::moved);
  }
  count_failure(task, worker, why);
  request_backup(task.key());
  due_.snapshot = true;  // The request may have become more urgent.
  revoke(task, worker, why, Cause::failed);
}

void Attempts::ask_second_opinion(Task& task, const WorkerId& accelerator) {
  task.job().avoid_accelerators();
  workers_.release_credit(accelerator, task.key());
  io_.send_worker(accelerator, protocol::Forget{task.key()});
  lifecycle_.end_attempt(task, accelerator);
  task.requeue();
  due_.schedule = true;
}

void Attempts::count_failure(const Task& task, const WorkerId& worker, const std::string& why) {
  const Worker* known = workers_.find(worker);
  if (known == nullptr || lacks_bundle(*known, task.plan(), declared_name(task.key().partition)))
    return;
  const PartitionName stage = protocol::main_stage_of(task.key().partition);
  health_.add(worker, {task.job().model(),
                       {task.key().plan, stage},
                       stage.text + " keeps failing: " + why,
                       known->info.incarnation});
}

void Attempts::request_backup(const protocol::TaskKey& task, int count) {
  if (scale_out_.request_backup({task.plan, task.partition}, s_.now.steady, count))
    due_.snapshot = true;
}

void Attempts::lose_worker(const WorkerId& worker, Loss loss, const std::string& why) {
  // Workers do not report which task they are running. It is probably their oldest unfinished one.
  Task* running = nullptr;
  const Attempt* oldest = nullptr;
  const auto consider = [&](Task* task, const Attempt* attempt) {
    if (task == nullptr || attempt == nullptr || !attempt->is_awaited()) return;
    if (oldest != nullptr && attempt->given >= oldest->given) return;
    running = task;
    oldest = attempt;
  };
  for_each_task([&](Task& task) { consider(&task, task.running_on(worker)); });
  for (const auto& [key, ballot] : ballots_) {
    if (!ballot.decided) consider(jobs_.find_task(key), lookup(ballot.copies, worker));
  }
  // A worker that had already missed two heartbeats was not silenced by this task.
  constexpr Milliseconds kTwoHeartbeats{2000};
  if (oldest != nullptr &&
      workers_.at(worker).detector.is_silent_for(oldest->given, kTwoHeartbeats))
    running = nullptr;
  const bool was_isolated = oldest != nullptr && oldest->as_suspect;
  for_each_task([&](Task& task) {
    if (task.running_on(worker) != nullptr) revoke(task, worker, why, Cause::lost);
  });
  for (const auto& key : ballots_.keys()) replicas_.lose(key, worker, why);
  if (running != nullptr && abilities_of(workers_.at(worker)).is_exact)
    last_tasks_[worker] = {running->key(), was_isolated, s_.now.steady};
  count_crash(worker, loss);
}

// A worker that swaps or dumps its core falls silent before it ends. Its last will still arrives
// sooner than the broker could notice a power cut or a lost link.
void Attempts::count_crash(const WorkerId& worker, Loss loss) {
  constexpr Milliseconds kLongestCrash{8000};
  std::erase_if(last_tasks_, [&](const auto& entry) {
    return s_.now.steady - entry.second.lost_at > kLongestCrash;
  });
  if (loss == Loss::silent) return;
  const auto last = last_tasks_.extract(worker);
  if (!last || (loss != Loss::crashed && loss != Loss::restarted)) return;
  Task* task = jobs_.find_task(last.mapped().key);
  if (task != nullptr && !task->is(Task::State::stored))
    blame(*task, worker, last.mapped().was_isolated);
}

// Only the first worker that was lost with a poison task counts, and those that ran it in
// isolation.
void Attempts::blame(Task& task, const WorkerId& worker, bool was_isolated) {
  if (!task.job().is(JobState::running) || (suspects_.contains(task.key()) && !was_isolated))
    return;
  suspects_.blame(task.key(), {worker, workers_.at(worker).info.incarnation});
  // A worker may crash for reasons of its own. It therefore takes more crashes on fewer workers,
  // and one worker decides only if no other could run the task.
  constexpr std::int64_t kExtraCrashes = 2;
  const std::set<Crash>& crashes = suspects_.at(task.key());
  std::set<WorkerId> lost;
  for (const Crash& crash : crashes) lost.insert(crash.first);
  std::string what = fmt::format("{} different workers were lost", lost.size());
  if (std::ssize(lost) < s_.config.max_workers_lost) {
    if (std::ssize(crashes) < s_.config.max_workers_lost + kExtraCrashes ||
        (lost.size() == 1 && can_be_replaced(s_, worker, task.partition())))
      return;
    what = fmt::format("workers were lost {} times", crashes.size());
  }
  lifecycle_.fail(task.job(), {FailureCode::workers_crashed,
                               fmt::format("{}: {} while running it: {}", task.key().partition.text,
                                           what, names_of(lost))});
}

void Attempts::revoke_moved(const PlanState& plan) {
  for_each_task([&](Task& task) {
    if (&task.plan() != &plan) return;
    for (const WorkerId& worker : task.workers()) {
      if (task.running_on(worker) == nullptr || task.route_to(worker) != nullptr) continue;
      revoke(task, worker, "the partition was assigned to another worker", Cause::moved);
    }
  });
  replicas_.lose_moved(plan);
}

void Attempts::on_input_not_sent(const InputNotSent& event) {
  Task* task = jobs_.find_task(event.task);
  // After a disconnect, all unfinished tasks are sent again anyway.
  if (task == nullptr || event.error.kind == ErrorKind::disconnected) return;
  const bool is_vote = task->is(Task::State::voting);
  const Attempt* attempt =
      is_vote ? ballots_.find_replica(event.task, event.worker) : task->running_on(event.worker);
  if (attempt == nullptr || attempt->epoch != event.epoch || (is_vote && !attempt->is_awaited()))
    return;
  const bool is_gone =
      event.error.kind == ErrorKind::corrupt || event.error.kind == ErrorKind::not_found;
  Cause cause = is_gone ? Cause::moved : Cause::failed;
  if (event.error.kind == ErrorKind::overloaded) cause = Cause::excused;
  revoke_all(*task, "its input could not be sent: " + event.error.message, cause);
  if (!task->job().is(JobState::running)) return;
  if (is_gone) return recompute(task->job(), event.tensor, event.error.message);
  task->postpone(s_.now.steady + Milliseconds(s_.config.retry_delay_ms));
}

// ---- Repeating stored work ----------------------------------------------------------------------

// The checkpoint is corrupt or missing.
void Attempts::recompute(Job& job, const std::string& tensor, const std::string& why) {
  const std::size_t* index = lookup(job.plan()->producer, tensor);
  if (index == nullptr) {
    return lifecycle_.fail(
        job, {FailureCode::storage_failed, "the stored input is damaged; send it again: " + why});
  }
  Task& producer = job.task(*index);
  // Another list of regions would give the numbers of the later tasks another meaning.
  if (job.plan()->has_regions() && job.plan()->fanout_of(*index) == nullptr &&
      producer.is(Task::State::stored)) {
    return redo(producer, fmt::format("its stored output {} is damaged: {}", tensor, why),
                Cause::excused);
  }
  job.mark_recomputed();
  // Its readers are revoked, because the input cannot be resent to them or to other replicas.
  for (Task& reader : job.tasks()) {
    if (!has_tensor(reader.partition().inputs, tensor)) continue;
    if (reader.is(Task::State::dispatched) || reader.is(Task::State::voting)) {
      revoke_all(reader, "its input " + tensor + " is being recomputed", Cause::moved);
    }
    if (reader.is_waiting()) lifecycle_.close_ballot(reader.key());
  }
  if (!job.is(JobState::running)) return;
  store_.discard(job, {tensor});
  if (producer.is(Task::State::stored)) producer.reset();
  lifecycle_.record_recovery(job, producer.key().partition.text, {},
                             fmt::format("its stored output {} is damaged: {}", tensor, why));
}

void Attempts::redo(Task& task, const std::string& why, Cause cause) {
  Job& job = task.job();
  std::set<std::string> wrong;
  std::vector<protocol::TaskKey> affected;
  const auto is_wrong = [&](const cnn::Value& input) { return wrong.contains(input.name); };
  for (const std::size_t index : task.plan().order) {
    Task& other = job.task(index);
    if (&other != &task && std::ranges::none_of(other.partition().inputs, is_wrong)) continue;
    for (const auto& output : other.partition().outputs) wrong.insert(output.name);
    affected.push_back(other.key());
    if (&other == &task) continue;
    lifecycle_.release_attempts(other);
    lifecycle_.close_ballot(other.key());
  }
  if (Ballot* ballot = ballots_.find(task.key())) ballot->stored = false;
  store_.discard(job, wrong, affected);
  for (const protocol::TaskKey& key : affected) jobs_.find_task(key)->reset();
  job.mark_recomputed();
  job.set_hold(std::nullopt);
  lifecycle_.requeue(task, {}, why, cause);
}

void Attempts::redo_work_of_quarantined() {
  for (const WorkerId& worker : workers_.take_newly_quarantined())
    redo_work_of(worker, worker.text + ", which computed it, returned a wrong result");
}

void Attempts::redo_work_of(const WorkerId& worker, const std::string& why) {
  for_each_task([&](Task& task) {
    if (!task.job().is(JobState::running)) return;
    if (task.running_on(worker) != nullptr) {
      if (!ballots_.contains(task.key())) revoke(task, worker, why, Cause::moved);
    } else if ((task.is(Task::State::stored) || task.is(Task::State::storing)) && task.maker() &&
               task.maker()->worker == worker && task.maker()->alone) {
      lifecycle_.release_attempts(task);
      redo(task, why, Cause::moved);
    }
  });
}

// ---- Leases and timeouts ------------------------------------------------------------------------

std::vector<protocol::TaskKey> Attempts::renew_leases(const Worker& worker,
                                                      const std::set<protocol::TaskKey>& listed) {
  std::vector<protocol::TaskKey> expired;
  for (const protocol::TaskKey& key : worker.credits.all()) {
    Task* task = jobs_.find_task(key);
    if (task == nullptr) continue;
    Attempt* attempt = task->running_on(worker.info.id);
    if (task->with(worker.info.id) == nullptr) {
      Attempt* replica = ballots_.find_replica(key, worker.info.id);
      if (replica != nullptr && replica->is_awaited()) attempt = replica;
    }
    if (attempt == nullptr) continue;
    if (listed.contains(key)) {
      attempt->lease.renew(s_.now.steady);
    } else if (attempt->lease.has_lapsed(s_.now.steady - s_.lag,
                                         Milliseconds(s_.config.lease_ms))) {
      attempt->lease.lapse(s_.now.steady);
      expired.push_back(key);
    }
  }
  return expired;
}

void Attempts::resend(const protocol::TaskKey& key, const WorkerId& worker) {
  replicas_.resend(key, worker);
  Task* task = jobs_.find_task(key);
  Attempt* attempt = task == nullptr ? nullptr : task->running_on(worker);
  if (attempt != nullptr) delivery_.send(*task, *attempt, Inputs::all);
}

void Attempts::resend_all(const WorkerId& worker) {
  for_each_task([&](Task& task) {
    if (Attempt* attempt = task.running_on(worker)) delivery_.send(task, *attempt, Inputs::all);
  });
  for (const auto& key : ballots_.keys()) replicas_.resend(key, worker);
}

void Attempts::on_tensor_lost(const TensorLost& event) {
  const protocol::TaskKey& key = event.tensor.task;
  Task* task = jobs_.find_task(key);
  if (task == nullptr || !task->is(Task::State::dispatched)) return;
  for (const Attempt& attempt : task->attempts()) {
    if (attempt.epoch != event.tensor.epoch) continue;
    io_.log(
        Log::Level::warn, "result.broken",
        {{"job", key.job.text}, {"partition", key.partition.text}, {"why", event.error.message}});
    if (attempt.may_ask_again(s_.now.steady))
      delivery_.send(*task, *task->with(attempt.worker), Inputs::none);
    return;
  }
}

void Attempts::restart_timeouts() {
  for_each_task([&](Task& task) { task.restart_timeouts(s_.now.steady); });
  ballots_.restart_timeouts(s_.now.steady);
}

void Attempts::tick() {
  if (!io_.is_connected()) return;
  replicas_.tick();
  for_each_task([&](Task& task) {
    for (const WorkerId& worker : task.workers()) {
      const Attempt* attempt = task.running_on(worker);
      if (attempt == nullptr) continue;
      if (attempt->done &&
          s_.silence_since(attempt->done_at) > Milliseconds(s_.config.result_timeout_ms)) {
        revoke(task, worker, "its outputs did not arrive in time", Cause::moved);
      } else if (s_.silence_since(attempt->given) > Milliseconds(s_.config.task_timeout_ms)) {
        fail(task, worker, "the task timed out");
      }
    }
  });
}

}  // namespace hyps::hub

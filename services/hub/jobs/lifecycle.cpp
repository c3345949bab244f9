#include "services/hub/jobs/lifecycle.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "services/hub/scheduler/ranking.hpp"
#include "services/hub/tuning.hpp"

namespace hyps::hub {
namespace {

// The timeline also names the workers of the tasks that were stored before a restart of the hub.
std::vector<WorkerId> unvoted_makers(const State& s, const Job& job) {
  std::map<std::string_view, std::string_view> by_partition;
  for (const TimelineEvent& event : job.record().timeline) {
    if (event.event == EventKind::stored) by_partition[event.partition] = event.worker;
  }
  std::vector<WorkerId> makers;
  for (const auto& [name, worker] : by_partition) {
    if (job.summary().votes > 0 && s.config.trust_after == 0) {
      const auto* part = job.plan()->plan.find(PartitionName(std::string(name)));
      if (part != nullptr && part->replication.votes()) continue;
    }
    if (std::ranges::count(makers, worker, &WorkerId::text) == 0)
      makers.emplace_back(std::string(worker));
  }
  return makers;
}

}  // namespace

Lifecycle::Lifecycle(State& state, JobStore& store, Publisher& publisher)
    : Rules(state),
      jobs_(state.jobs),
      tensors_(state.tensors),
      workers_(state.workers),
      ballots_(state.ballots),
      suspects_(state.suspects),
      models_(state.models),
      frame_load_(state.frame_load),
      checks_(state.checks),
      store_(store),
      publisher_(publisher) {}

TimelineEvent Lifecycle::note(Job& job, TimelineEvent event) {
  return job.add_event(std::move(event), s_.now,
                       static_cast<std::size_t>(s_.config.max_timeline_events));
}

void Lifecycle::record(Job& job, TimelineEvent event) {
  publisher_.publish_event(job.summary(), note(job, std::move(event)));
}

void Lifecycle::record_recovery(Job& job, const std::string& partition, const WorkerId& worker,
                                std::string why) {
  job.count_recovery();
  notices_.push_back({Notice::Kind::task_lost, job.id(), {}, worker});
  ++tally_.models[job.model()].recovered;
  due_.schedule = true;
  record(job, {.event = EventKind::recovered,
               .partition = partition,
               .worker = worker.text,
               .detail = std::move(why)});
}

// ---- Transitions --------------------------------------------------------------------------------

void Lifecycle::enqueue(Job& job) {
  due_.schedule = true;
  Job* older = jobs_.enqueue(job);
  if (older == nullptr) return;
  supersede(*older, JobId(jobs_.newest().at(line_of(job.summary()))));
}

void Lifecycle::start(Job& job, const PlanState& plan) {
  jobs_.start(job, plan);
  if (!job.is_durable() && checks_.needing_outputs.erase(plan.id) > 0) job.return_outputs();
  due_.status = true;
}

void Lifecycle::close(Job& job, const Failure& failure, const JobId& superseded_by) {
  jobs_.close(job, failure, superseded_by, s_.now);
  due_.schedule = due_.status = true;
  if (!is_internal(job.summary())) models_.count_outcome(job.model(), outcome_of(job.summary()));
}

void Lifecycle::succeed(Job& job, nlohmann::json report) {
  close(job, {}, {});
  job.set_makers(unvoted_makers(s_, job));
  set_result(s_, job, std::move(report));
  note(job, {.event = EventKind::answered});
  notices_.push_back({Notice::Kind::answered, job.id(), job.result()});
}

void Lifecycle::fail(Job& job, const Failure& failure, const JobId& superseded_by) {
  if (job.is(JobState::closing)) return;
  release_tasks(job);
  close(job, failure, superseded_by);
  job.set_answer(failure_text(job.summary(), public_state(outcome_of(job.summary())), failure));
  note(job, {.event = superseded_by.empty() ? EventKind::failed : EventKind::superseded,
             .detail = failure.message});
  store_.write_failure(job, [this, id = job.id()] { finish(id); });
}

void Lifecycle::finish(const JobId& id) {
  Job* job = jobs_.find(id);
  if (job == nullptr || !job->is(JobState::closing)) return;
  if (is_internal(job->summary())) {
    return notices_.push_back({Notice::Kind::internal_job_ended, id});
  }
  const std::shared_ptr<const ImageResult> result = job->result();
  release_all(*job);
  if (job->is_durable()) due_.schedule = true;  // Others may wait for its memory.
  Finished finished = store_.finish(*job);
  const JobSummary& summary = finished.summary;
  count_outcome(summary);
  // A verdict may have been recorded after the outcome.
  for (const TimelineEvent& event : finished.timeline) {
    if (ends_job(event.event)) publisher_.publish_event(summary, event);
  }
  io_.log(log_level_of(summary), "job.finished",
          {{"job", id.text},
           {"model", summary.model.text},
           {"state", to_string(summary.state)},
           {"latency_ms", std::to_string(summary.latency_ms)},
           {"error", summary.error}});
  publisher_.add(std::move(finished));
  notices_.push_back({Notice::Kind::finished, id, result});
}

void Lifecycle::count_outcome(const JobSummary& job) {
  ModelTally& tally = tally_.models[job.model];
  if (job.state == JobState::failed) ++tally.failed;
  if (job.state == JobState::superseded) ++tally.superseded;
  if (job.state != JobState::done) return;
  ++tally.answered;
  tally.latencies.add(job.latency_ms);
  if (job.keeps_newest) frame_load_.note_computed(s_.now.steady);
}

void Lifecycle::forget(Job& job) {
  release_all(job);
  store_.forget(job);
}

void Lifecycle::requeue(Task& task, const WorkerId& worker, const std::string& why, Cause cause) {
  const PartitionName& name = task.key().partition;
  task.requeue();
  if (cause == Cause::failed) {
    task.count_failure();
    task.postpone(s_.now.steady + Milliseconds(s_.config.retry_delay_ms * task.failures()));
  } else if (cause != Cause::excused) {
    task.count_loss();
  }
  io_.log(Log::Level::warn, "task.recovered",
          {{"job", task.key().job.text},
           {"partition", name.text},
           {"worker", worker.text},
           {"why", why}});
  const std::vector<PartitionName> stages = task.stages();
  record_recovery(task.job(), stages[stages.size() / 2].text, worker, why);
  if (task.failures() >= s_.config.max_attempts || task.losses() > s_.config.max_losses) {
    fail(task.job(),
         {FailureCode::task_failed, fmt::format("{} did not succeed in {} tries; last error: {}",
                                                name.text, task.failures() + task.losses(), why)});
  }
}

// ---- The order of frames ------------------------------------------------------------------------

void Lifecycle::in_frame_order(Job& job, std::function<void()> step) {
  // Whatever delays an older frame, a result waits at most this multiple of its own latency.
  constexpr int kMaxHoldFactor = 8;
  constexpr Milliseconds kMinHold{1000};
  if (!job.is_frame()) return step();
  const Milliseconds hold =
      std::max(kMinHold, (s_.now.steady - job.accepted_at()) * kMaxHoldFactor);
  job.set_hold(Job::Hold{s_.now.steady + hold, std::move(step)});
}

// Supersedes `older` unless `result` should wait for it.
bool Lifecycle::must_wait(const Job& result, Job& older) {
  constexpr Milliseconds kMinOverdue{200};
  // Until its outcome is synced, even a superseded frame would run again after a restart.
  if (older.is(JobState::closing)) return result.is(JobState::closing);
  if (older.hold()) return true;
  if (older.is(JobState::running) && older.summary().recoveries == 0) {
    bool is_late = s_.now.steady >= result.hold()->deadline;
    for (const Task& task : older.tasks()) {
      for (const Attempt& attempt : task.attempts()) {
        if (!is_overdue(s_, task, attempt, tuning::kOverdueFrameFactor, kMinOverdue)) continue;
        workers_.mark_straggler(attempt.worker, task.key());
        is_late = true;
      }
    }
    if (!is_late) return true;
  }
  supersede(older, result.id());
  return result.is(JobState::closing);
}

void Lifecycle::release_held_results() {
  const auto is_held = [](const auto& job) { return job.second.hold().has_value(); };
  if (std::ranges::none_of(s_.jobs.active(), is_held)) return;
  std::map<Line, std::map<std::uint64_t, Job*>> cameras;
  for (auto& [place, job] : jobs_.active()) {
    if (job.is_frame()) cameras[line_of(job.summary())][job.summary().sequence] = &job;
  }
  for (auto& [camera, frames] : cameras) {
    // A change of plan can send an old frame back to the queue.
    if (const JobId* waiting = lookup(jobs_.newest(), camera)) {
      Job* job = jobs_.find(*waiting);
      frames[job->summary().sequence] = job;
    }
    std::vector<Job*> older;
    for (const auto& [sequence, job] : frames) {
      const auto blocks = [this, result = job](Job* frame) { return must_wait(*result, *frame); };
      const bool is_released = job->hold() && std::ranges::none_of(older, blocks);
      // Releasing a closing job publishes and destroys it.
      if (!is_released || !job->is(JobState::closing)) older.push_back(job);
      if (is_released) job->set_hold(std::nullopt)->resume();
    }
  }
}

// ---- What a job holds ---------------------------------------------------------------------------

void Lifecycle::end_attempt(Task& task, const WorkerId& worker) {
  task.end_attempt(worker);
  tensors_.remove_reader(task.key(), worker);
}

void Lifecycle::release_attempts(Task& task, const WorkerId& except) {
  for (const WorkerId& id : task.workers()) {
    if (id == except) continue;
    end_attempt(task, id);
    workers_.release_credit(id, task.key());
    const Worker* worker = workers_.find(id);
    if (worker == nullptr || worker->straggles_with != task.key()) {
      io_.send_worker(id, protocol::Forget{task.key()});
    }
  }
  due_.schedule = true;
}

void Lifecycle::release_replica(const protocol::TaskKey& key, Attempt& replica) {
  workers_.set_vote_late(replica.worker, key, false);
  if (replica.release_credit()) workers_.release_credit(replica.worker, key);
  replica.doubted = false;
  due_.schedule = true;
}

void Lifecycle::erase_ballot(const protocol::TaskKey& key) {
  const auto is_shown = [](const auto& entry) { return entry.second.shown; };
  if (std::ranges::any_of(ballots_.at(key).copies, is_shown)) io_.emit(StopValues{key});
  ballots_.remove(key);
}

void Lifecycle::close_ballot(const protocol::TaskKey& key) {
  Ballot* ballot = ballots_.find(key);
  if (ballot == nullptr) return;
  for (auto& [worker, replica] : ballot->copies) {
    release_replica(key, replica);
    io_.send_worker(worker, protocol::Forget{key});
  }
  erase_ballot(key);
}

void Lifecycle::release_tasks(Job& job) {
  for (Task& task : job.tasks()) {
    // The ballot of a stored task stays after its verdict, because late votes are still judged.
    if (!task.is(Task::State::stored) || ballots_.is_undecided(task.key()))
      close_ballot(task.key());
    if (task.is(Task::State::idle) || task.is(Task::State::stored)) continue;
    release_attempts(task);
    task.reset();
  }
  due_.schedule = true;
}

// A second Forget frees the outputs that a worker has kept.
void Lifecycle::release_kept_outputs(const Job& job) {
  for (const Task& task : job.tasks()) {
    const Worker* worker = task.maker() ? workers_.find(task.maker()->worker) : nullptr;
    if (worker == nullptr) continue;
    const auto is_held = [&](const cnn::Value& output) {
      const Tensor* tensor = lookup(job.tensors(), output.name);
      return tensor != nullptr &&
             tensor->holder == Maker{worker->info.id, worker->info.incarnation};
    };
    if (std::ranges::any_of(task.partition().outputs, is_held)) {
      io_.send_worker(worker->info.id, protocol::Forget{task.key()});
    }
  }
}

void Lifecycle::release_all(Job& job) {
  // A plan that its model no longer uses is deleted after its last job.
  const auto* model = models_.find(job.model());
  due_.plans = due_.plans || model == nullptr || model->plan != job.summary().plan;
  due_.status = true;
  release_tasks(job);
  release_kept_outputs(job);
  suspects_.clear(job.id());
}

}  // namespace hyps::hub

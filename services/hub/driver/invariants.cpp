#include "services/hub/driver/invariants.hpp"

#include "services/hub/scheduler/room.hpp"

namespace hyps::hub {

namespace {

std::string broken_of_dispatches(const State& s, const Task& task, const protocol::TaskKey& key) {
  const std::size_t count = task.attempts().size();
  switch (task.state()) {
    case Task::State::dispatched:
      if (count != 1 && count != 2) return "a task is not assigned to one or two workers";
      break;
    case Task::State::storing:
      if (count != 1) return "results are not being stored from exactly one worker";
      break;
    default:
      if (count != 0) return "a task that is not dispatched is with a worker";
  }
  for (const Attempt& given : task.attempts()) {
    const auto* worker = s.workers.find(given.worker);
    if (!task.is(Task::State::dispatched)) {
      if (!given.received.empty()) return "results are kept of a task that is not dispatched";
      continue;
    }
    const bool holds_credit = worker != nullptr && worker->credits.contains(key);
    if (!holds_credit) return "a dispatched task holds no credit of its worker";
    if (!worker->online) return "a task is dispatched to a worker that is away";
  }
  return {};
}

std::string broken_of_task(const State& s, const Job& job, const PlanState& plan, std::size_t i) {
  const Task& task = job.tasks[i];
  const auto& partition = partition_of(job, i);
  const protocol::TaskKey key = key_of(job, partition);
  if (std::string broken = broken_of_dispatches(s, task, key); !broken.empty()) return broken;
  if (job.is_fused != (i == plan.fused)) {
    return task.is(Task::State::idle) ? "" : "a job runs both fused and unfused";
  }
  if (task.is(Task::State::dispatched)) {
    if (!inputs_stored(job, partition)) return "a task is dispatched without its inputs stored";
    if (outputs_stored(job, partition)) return "a task is dispatched whose outputs are stored";
  }
  if (task.is(Task::State::voting)) {
    const auto* ballot = s.ballots.find(key);
    if (ballot == nullptr) return "a task is being voted on without a ballot";
    if (ballot->decided) return "a task is being voted on after its verdict";
    if (!inputs_stored(job, partition)) return "a task is being voted on without its inputs stored";
    if (outputs_stored(job, partition)) return "a task is being voted on whose outputs are stored";
  }
  if (task.is(Task::State::stored) && !outputs_stored(job, partition)) {
    return "a task is stored, but not its outputs";
  }
  if (task.is(Task::State::idle) && !partition.outputs.empty() && outputs_stored(job, partition)) {
    return "a task is idle whose outputs are stored";
  }
  return {};
}

std::string broken_of_job(const State& s, const Job& job) {
  const JobState state = job.summary.state;
  if (is_finished(state)) return "a finished job is in the queue";
  if (!job.stored.contains(partition::kImageTensor) && state != JobState::closing) {
    return "a job has lost its image";
  }
  if (job.timeline.size() > static_cast<std::size_t>(s.config.max_timeline_events)) {
    return "a timeline is too long";
  }
  if (state == JobState::waiting && job.summary.keeps_newest) {
    const auto newest = s.jobs.newest().find(line_of(job.summary));
    if (newest == s.jobs.newest().end() || newest->second != job.summary.id) {
      return "it waits, though a newer image of its source does";
    }
  }
  if (state == JobState::accepting || state == JobState::waiting) {
    return job.tasks.empty() ? "" : "a waiting job has tasks";
  }
  if (job.summary.plan.empty()) {
    return state == JobState::closing ? "" : "a running job has no plan";
  }
  const auto* plan = s.plans.find(job.summary.plan);
  if (plan == nullptr || plan != job.plan) return "a running job's plan is gone";
  if (job.tasks.size() != plan->plan.partitions.size()) {
    return "a running job does not have one task for each partition";
  }
  for (std::size_t i = 0; i < job.tasks.size(); ++i) {
    if (std::string broken = broken_of_task(s, job, *plan, i); !broken.empty()) {
      return broken + " (" + plan->plan.partitions[i].name.text + ")";
    }
  }
  return {};
}

std::string broken_of_ballots(const State& s) {
  for (const auto& [key, ballot] : s.ballots) {
    const bool needed = s.jobs.contains(key.job);
    if (!needed && !ballot.decided) return "a ballot is open for a job that is finished";
    for (const auto& [id, copy] : ballot.copies) {
      const auto* worker = s.workers.find(id);
      const bool credit = worker != nullptr && worker->credits.contains(key);
      if (copy.holds_credit && !ballot.stored && !credit) return "a replica holds no credit";
      if (copy.holds_credit && !copy.failure.empty()) return "a replica that is out holds credit";
    }
  }
  return {};
}

std::string broken_of_worker(const State& s, const Worker& worker) {
  std::size_t storing = 0;
  for (const auto& key : worker.credits.all()) {
    const Attempt* replica = s.ballots.find_replica(key, worker.info.id);
    if (replica != nullptr && replica->holds_credit) continue;
    const auto at = s.jobs.find_task(key);
    if (!at) return "credit is held for a task that no job has";
    const Task& task = at->task();
    const bool working = task.is(Task::State::dispatched) || task.is(Task::State::storing);
    if (!working || task.with(worker.info.id) == nullptr) return "credit is held for nothing";
    storing += task.is(Task::State::storing) ? 1 : 0;
  }
  // What is being stored it may have made in a former life, which took larger batches.
  const std::size_t others = worker.credits.size() - worker.credits.quick();
  if (static_cast<std::int64_t>(others) >
      most_credits_of(s, worker) + static_cast<std::int64_t>(storing)) {
    return "a worker has more tasks than credits";
  }
  return {};
}

std::string broken_of_finished(const State& s) {
  std::int64_t bytes = 0;
  for (const auto& [id, job] : s.finished) {
    const Kept& kept = s.finished.kept(job.summary.state);
    const Kept::Place place{job.summary.ended, id};
    if (!kept.jobs.contains(place) ||
        kept.with_feature_maps.contains(place) != job.has_feature_maps) {
      return "a finished job is misplaced";
    }
    if (job.has_feature_maps) bytes += job.feature_map_bytes;
  }
  const auto count = [&](JobState outcome) { return s.finished.kept(outcome).jobs.size(); };
  if (count(JobState::done) + count(JobState::failed) + count(JobState::superseded) !=
      s.finished.size()) {
    return "the order of finished jobs is wrong";
  }
  if (bytes != s.finished.bytes()) return "the bytes of kept feature maps are wrong";
  return {};
}

bool is_in_its_place(const State& s, const Job& job) {
  const JobState state = job.summary.state;
  const bool waits = state == JobState::accepting || state == JobState::waiting;
  const auto& place = waits ? s.jobs.waiting(job.summary.model) : s.jobs.active();
  const auto found = place.find(job.place);
  return found != place.end() && &found->second == &job;
}

std::string broken_of_indexes(const State& s) {
  std::size_t unfinished = s.jobs.active().size();
  for (const auto& [name, model] : s.models) unfinished += s.jobs.waiting(name).size();
  if (s.jobs.size() != unfinished) return "the index of unfinished jobs is wrong";
  for (const Job* job : s.jobs.all()) {
    if (s.jobs.find(job->summary.id) != job || !is_in_its_place(s, *job))
      return "a job is misplaced";
    if (s.finished.contains(job->summary.id)) return "a job is both finished and unfinished";
  }
  if (std::string broken = broken_of_finished(s); !broken.empty()) return broken;
  for (const JobId& id : s.finished.unannounced()) {
    if (!s.finished.contains(id)) return "an unfinished job's answer is to be announced";
  }
  const auto kept =
      static_cast<std::size_t>(2 * s.config.keep_finished_jobs + s.config.keep_failed_jobs) +
      s.finished.unannounced().size();
  if (s.finished.size() > kept && !s.due.prune) return "more finished jobs are kept than allowed";
  for (const auto& [line, id] : s.jobs.newest()) {
    const Job* job = s.jobs.find(id);
    if (job == nullptr || job->summary.state != JobState::waiting) {
      return "the newest image of a source is not waiting";
    }
  }
  for (const auto& [key, workers] : s.suspects) {
    if (!s.jobs.contains(key.job)) return "a task of a finished job is suspected";
  }
  for (const auto* models : {&s.models.current(), &s.models.successors()}) {
    for (const auto& [name, model] : *models) {
      if (!model.plan.empty() && !s.plans.contains(model.plan)) return "a model's plan is gone";
      if (!s.models.contains(name)) return "a pending revision has no model";
    }
  }
  return {};
}

std::string broken_of_relays(const State& s) {
  if (s.relays.held_bytes() > static_cast<std::uint64_t>(s.config.max_relay_bytes)) {
    return "more is being relayed than the memory for it allows";
  }
  return {};
}

}  // namespace

std::string broken_invariant(const State& s) {
  if (std::string broken = broken_of_ballots(s); !broken.empty()) return broken;
  if (std::string broken = broken_of_indexes(s); !broken.empty()) return broken;
  if (std::string broken = broken_of_relays(s); !broken.empty()) return broken;
  for (const Job* job : s.jobs.all()) {
    if (std::string broken = broken_of_job(s, *job); !broken.empty()) {
      return "job " + job->summary.id.text + ": " + broken;
    }
  }
  for (const auto& [id, worker] : s.workers) {
    if (std::string broken = broken_of_worker(s, worker); !broken.empty()) {
      return "worker " + id.text + ": " + broken;
    }
  }
  return {};
}

}  // namespace hyps::hub

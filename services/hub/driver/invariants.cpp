#include "services/hub/driver/invariants.hpp"

#include "services/hub/jobs/retention.hpp"
#include "services/hub/scheduler/capacity.hpp"

namespace hyps::hub {

namespace {

void check_job(const State& s, const Job& job) {
  job.check_invariants();
  require(job.plan() == s.plans.find(job.summary().plan), job.id(), "a running job's plan is gone");
  for (const Task& task : job.tasks()) {
    require(!task.is(Task::State::voting) || s.ballots.is_undecided(task.key()), job.id(),
            "a task is being voted on without an open ballot");
    if (!task.is(Task::State::dispatched)) continue;
    for (const Attempt& attempt : task.attempts()) {
      const Worker* worker = s.workers.find(attempt.worker);
      require(worker != nullptr && worker->credits.contains(task.key()), job.id(),
              "a dispatched task holds no credit of its worker");
      require(worker->online, job.id(), "a task is dispatched to a worker that is offline");
    }
  }
}

void check_ballot(const State& s, const protocol::TaskKey& key, const Ballot& ballot) {
  require(ballot.decided || s.jobs.contains(key.job), key.job,
          "a ballot is open for a job that is finished");
  for (const auto& [id, replica] : ballot.copies) {
    if (!replica.holds_credit) continue;
    const Worker* worker = s.workers.find(id);
    require(ballot.stored || (worker != nullptr && worker->credits.contains(key)), key.job,
            "a replica holds no credit");
    require(replica.failure.empty(), key.job, "a replica that is out holds a credit");
  }
}

void check_credits(const State& s, const Worker& worker) {
  for (const auto& key : worker.credits.all()) {
    const Attempt* replica = s.ballots.find_replica(key, worker.info.id);
    const Task* task = s.jobs.find_task(key);
    require((replica != nullptr && replica->holds_credit) || s.checks.awaits(worker.info.id, key) ||
                (task != nullptr && task->with(worker.info.id) != nullptr),
            key.job, "a credit is held for no attempt");
  }
}

bool exceeds_credits(const State& s, const Worker& worker) {
  // What is being stored it may have made in a former life, which took larger batches.
  const auto storing = std::ranges::count_if(worker.credits.all(), [&](const auto& key) {
    if (s.checks.awaited.contains(key)) return false;
    const Attempt* replica = s.ballots.find_replica(key, worker.info.id);
    return replica != nullptr && replica->holds_credit
               ? worker.credits.is_parked(key)
               : s.jobs.find_task(key)->is(Task::State::storing);
  });
  return std::cmp_greater(worker.credits.size() - worker.credits.quick(),
                          max_credits(s, worker) + storing);
}

std::string broken_of_job(const State& s, const Job& job) {
  job.check_invariants();
  if (s.finished.contains(job.id())) return "a job is both finished and unfinished";
  if (s.jobs.find(job.id()) != &job) return "a job is misplaced";
  if (std::ssize(job.record().timeline) > s.config.max_timeline_events)
    return "a timeline is too long";
  for (const auto& [name, tensor] : job.tensors()) {
    if (name == partition::kImageTensor) continue;  // It can outlast its readers.
    for (const auto& [worker, partition] : tensor.readers) {
      const Task* task = s.jobs.find_task({job.id(), job.summary().plan, partition});
      const Attempt* attempt = task == nullptr ? nullptr : task->with(worker);
      if (attempt == nullptr || attempt->done) return "a tensor has a reader without an attempt";
    }
  }
  const JobId* newest = lookup(s.jobs.newest(), line_of(job.summary()));
  if (job.is(JobState::waiting) && job.is_frame() && (newest == nullptr || *newest != job.id())) {
    return "a frame waits, although a newer one of its source does";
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

std::string broken_of_indexes(const State& s) {
  std::vector<const JobTable::ByPlace*> places{&s.jobs.active()};
  for (const auto& [name, model] : s.models) places.push_back(&s.jobs.waiting(name));
  std::size_t unfinished = 0;
  for (const JobTable::ByPlace* jobs : places) {
    unfinished += jobs->size();
    for (const auto& [place, job] : *jobs) {
      const bool is_active = job.is(JobState::running) || job.is(JobState::closing);
      if (is_active != (jobs == places.front())) return "a job is misplaced";
      if (std::string broken = broken_of_job(s, job); !broken.empty())
        return "job " + job.id().text + ": " + broken;
    }
  }
  if (s.jobs.size() != unfinished) return "the index of unfinished jobs is wrong";
  const auto in_memory = std::count_if(s.finished.begin(), s.finished.end(), [](const auto& job) {
    return !job.second.summary.is_durable && job.second.has_feature_maps;
  });
  if (std::cmp_greater(s.tensors.jobs() - unfinished, in_memory))
    return "tensors outlive their job";
  if (std::string broken = broken_of_finished(s); !broken.empty()) return broken;
  for (const JobId& id : s.finished.unannounced()) {
    if (!s.finished.contains(id)) return "an unfinished job's answer is to be announced";
  }
  const auto kept =
      static_cast<std::size_t>(2 * s.config.keep_finished_jobs + s.config.keep_failed_jobs) +
      s.finished.unannounced().size() + (s.doubted.empty() ? 0 : s.doubted.size() + kPruneBatch);
  if (s.finished.size() > kept && !s.due.prune) return "more finished jobs are kept than allowed";
  for (const auto& [line, id] : s.jobs.newest()) {
    const Job* job = s.jobs.find(id);
    if (job == nullptr || !job->is(JobState::waiting)) {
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

}  // namespace

void check_invariants(const State& s) {
  for (const auto& [place, job] : s.jobs.active()) check_job(s, job);
  for (const auto& [key, ballot] : s.ballots) check_ballot(s, key, ballot);
  for (const auto& [id, worker] : s.workers) check_credits(s, worker);
}

std::string broken_invariant(const State& s) {
  try {
    check_invariants(s);
    for (const auto& [id, worker] : s.workers) {
      if (exceeds_credits(s, worker)) return "worker " + id.text + " has more tasks than credits";
    }
    if (std::cmp_greater(s.tensors.relay_bytes(), s.config.max_relay_bytes)) {
      return "more is being relayed than the memory for it allows";
    }
    return broken_of_indexes(s);
  } catch (const InvariantViolation& violation) {
    return "job " + violation.job.text + ": " + violation.what();
  }
}

}  // namespace hyps::hub

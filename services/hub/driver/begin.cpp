#include "services/hub/driver/begin.hpp"

#include <algorithm>

#include "services/hub/files/files.hpp"
#include "services/hub/models/versions.hpp"
#include "services/hub/storage/keys.hpp"

namespace hyps::hub {

namespace {

// How long ago that was. A clock that went back while the hub was down says: now.
Milliseconds age_of(const State& s, std::int64_t unix_ms) {
  return Milliseconds(std::max<std::int64_t>(0, s.now.unix_ms - unix_ms));
}

// Events told after a job's last record are not in its timeline; their ids must not come again.
constexpr std::uint64_t kEventIdGap = 1000;

// Plans that were stored before 0.8.0 name no revision, so they take that of their model.
std::string revision_of_plan(const protocol::ModelRecord& plan, const Restored& restored) {
  if (!plan.plan_revision.empty()) return plan.plan_revision;
  for (const auto* records : {&restored.models, &restored.successors}) {
    const auto model = std::ranges::find(*records, plan.plan, &protocol::ModelRecord::plan);
    if (model != records->end()) return revision_name(*model);
  }
  return {};
}

void begin_models(State& s, Restored& restored) {
  for (auto& record : restored.plans) {
    record.plan_revision = revision_of_plan(record, restored);
    auto plan = make_plan_state(record);
    if (!plan.ok()) {
      s.io.log(Log::Level::error, "plan.damaged",
               {{"plan", record.plan.text}, {"error", plan.error().message}});
      continue;
    }
    s.plans.put(std::move(plan).value());
  }
  for (auto* records : {&restored.models, &restored.successors}) {
    for (auto& record : *records) {
      const PlanState* plan = s.plans.find(record.plan);
      if (record.plan.empty() || (plan != nullptr && plan->revision == revision_name(record)))
        continue;
      record.plan = {};
      record.state = ModelState::waiting;
      record.waits_for = protocol::ModelWait::plan;
      record.problem = "its plan was lost; waits for a manager to plan it";
    }
  }
  for (auto& record : restored.models) {
    const PlanState* plan = s.plans.find(record.plan);
    if (record.spec.keeps_newest() || (plan != nullptr && plan->policy.is_for_stream)) {
      s.models.demand(record.name).assume_streaming(s.now.steady);
    }
    s.models.put(Place::model, record);
  }
  for (auto& record : restored.successors) {
    if (!s.models.contains(record.name)) continue;
    s.models.put(Place::successor, record);
  }
  for (auto& info : restored.workers) {
    Worker worker;
    worker.info = std::move(info);
    worker.draining = restored.drains[worker.info.id] == std::to_string(worker.info.incarnation);
    const auto condition = restored.conditions.find(worker.info.id);
    if (condition != restored.conditions.end()) worker.condition = condition->second;
    s.workers.restore(std::move(worker));
  }
  for (const auto& [model, totals] : restored.totals) s.models.restore_totals(model, totals);
  s.workers.restore(std::move(restored.reputations));
}

void begin_finished(State& s, JobRecord job, const Restored& restored) {
  const JobId id = job.summary.id;
  const Milliseconds since = s.now.steady - age_of(s, job.summary.finished_unix_ms);
  const bool is_announced = !restored.unannounced.contains(id);
  if (is_announced) job.askers.clear();
  const std::int64_t* bytes = lookup(restored.feature_maps, id);
  s.finished.add({std::move(job), since, bytes != nullptr, bytes != nullptr ? *bytes : 0},
                 is_announced, s.now.steady);
}

// The timeline shows which workers had begun a task, and had not ended it.
void note_interrupted_tasks(const State& s, Job& job) {
  std::map<std::string, std::set<std::string>> holders;
  for (const TimelineEvent& event : job.record().timeline) {
    if (event.event == EventKind::started) holders[event.partition].insert(event.worker);
    if (event.event == EventKind::recovered) holders[event.partition].erase(event.worker);
    if (event.event == EventKind::stored) holders.erase(event.partition);
  }
  for (const auto& [stage, names] : holders) {
    for (const std::string& name : names) {
      if (const Worker* worker = s.workers.find(WorkerId(name)))
        job.note_interrupted(PartitionName(stage), {worker->info.id, worker->info.incarnation});
    }
  }
}

void begin_unfinished(JobPath& path, JobRecord record, Restored& restored) {
  const State& s = path.state;
  const JobId id = record.summary.id;
  // After a violation, the job gets one more try from its image. Then it fails and, if even that
  // restarts the hub, it is left alone like a damaged record.
  const std::int64_t violations = count_violations(s, id);
  if (violations > kMaxViolations) return;
  const PlanState* plan = violations == 0 ? s.plans.find(record.summary.plan) : nullptr;
  if (plan != nullptr && plan->revision.empty()) plan = nullptr;
  const Milliseconds accepted_at = s.now.steady - age_of(s, record.summary.accepted_unix_ms);
  record.next_event += kEventIdGap;
  Job& job = path.store.restore(std::move(record), restored.checkpoints[id], accepted_at);
  note_interrupted_tasks(s, job);
  if (plan != nullptr) {
    path.lifecycle.start(job, *plan);
  } else {
    std::set<std::string> checkpoints;
    for (const auto& [name, tensor] : job.tensors()) checkpoints.insert(name);
    checkpoints.erase(partition::kImageTensor);
    std::vector<protocol::TaskKey> marked;
    for (const PartitionName& name : restored.unconfirmed[id]) marked.push_back({id, {}, name});
    path.store.discard(job, checkpoints, std::move(marked));
  }
  if (violations == kMaxViolations)
    return path.lifecycle.fail(job, {FailureCode::internal_error, kViolationError});
  if (!job.tensors().contains(partition::kImageTensor)) {
    return path.lifecycle.fail(
        job, {FailureCode::storage_failed, "the stored input is lost; send it again"});
  }
  if (!s.models.contains(job.model())) {
    return path.lifecycle.fail(
        job, {FailureCode::unknown_model, "the model is gone; deploy it and send the input again"});
  }
  if (plan == nullptr) return path.lifecycle.enqueue(job);
  for (Task& task : job.tasks()) {
    if (!job.is(JobState::running) || !restored.unconfirmed[id].contains(task.key().partition))
      continue;
    path.attempts.redo(task,
                       "the result was forwarded, and the hub restarted before its replicas agreed",
                       Cause::moved);
  }
}

// A newer result may have reached the disk while an older one did not.
void supersede_overtaken_frames(JobPath& path) {
  const FinishedJobs& finished = path.state.finished;
  std::map<Line, const JobSummary*> newest;
  for (const auto& [ended, id] : finished.kept(JobState::done).jobs) {
    const JobSummary& job = finished.at(id).summary;
    if (job.keeps_newest) newest[line_of(job)] = &job;
  }
  for (Job* job : path.state.jobs.all()) {
    const JobSummary* result = newest[line_of(job->summary())];
    if (job->is_frame() && result != nullptr && result->sequence > job->summary().sequence) {
      path.lifecycle.supersede(*job, result->id);
    }
  }
}

void begin_jobs(JobPath& path, Restored& restored) {
  State& s = path.state;
  // Subscribers use these numbers as cursors, so they must keep rising after a restored backup.
  s.jobs.skip_to(static_cast<std::uint64_t>(std::max<std::int64_t>(0, s.now.unix_ms)) * 1000 + 1);
  // This comes first, because restoring a job can end it, which takes a new number.
  for (const JobRecord& job : restored.jobs) {
    s.jobs.skip_to(std::max(job.summary.sequence, job.summary.ended) + 1);
  }
  if (!s.finished.recent().restore(restored.hour, s.now))
    s.io.log(Log::Level::error, "record.damaged", {{"record", kHour}});
  s.jobs.lanes() = std::move(restored.lanes);
  for (const auto& [key, lane] : s.jobs.lanes()) s.jobs.skip_to(lane.last_sequence + 1);
  std::ranges::sort(restored.jobs, {}, [](const JobRecord& job) { return job.summary.sequence; });
  std::set<JobId> known;
  for (JobRecord& job : restored.jobs) {
    if (is_internal(job.summary) || restored.unaccepted.contains(job.summary.id)) {
      for (const PartitionName& name : restored.unconfirmed[job.summary.id])
        s.io.erase({unconfirmed_key(job.summary.id, name)});
      s.io.erase({job_key(job.summary.id)});  // its feature maps are orphans below
      continue;
    }
    known.insert(job.summary.id);
    if (is_finished(job.summary.state)) {
      begin_finished(s, std::move(job), restored);
    } else {
      begin_unfinished(path, std::move(job), restored);
    }
  }
  store::Batch orphans;
  for (const auto& [id, bytes] : restored.feature_maps) {
    if (known.contains(id)) continue;
    orphans.delete_prefixes.push_back(feature_maps_of(id));
    orphans.delete_prefixes.push_back(feature_map_refs_of(id));
  }
  if (!orphans.delete_prefixes.empty()) s.io.persist(std::move(orphans));
}

}  // namespace

void begin(JobPath& path, Restored restored) {
  State& s = path.state;
  s.violations = std::move(restored.violations);
  for (const auto& what : restored.damaged) {
    s.io.log(Log::Level::error, "record.damaged", {{"record", what}});
  }
  path.outbox.restore(restored.outbox, restored.subscribers);
  path.input_streams.restore(restored.input_streams);
  begin_models(s, restored);
  begin_jobs(path, restored);
  supersede_overtaken_frames(path);
  path.reputations.spare_doubted_jobs();
  restore_files(s, restored);
  path.intake.restore(std::move(restored.retained_inputs));
  s.workers.tick(s.now.steady);
  s.tally.started_unix_ms = s.now.unix_ms;
}

void tell_resumed(JobPath& path) {
  for (Job* job : path.state.jobs.all()) {
    if (job->is(JobState::closing)) continue;
    // A waiting job's record must not grow with each restart.
    const auto& timeline = job->record().timeline;
    if (job->is(JobState::waiting) && !timeline.empty() &&
        timeline.back().event == EventKind::resumed)
      continue;
    std::string stored;
    for (const Task& task : job->tasks()) {
      if (task.is(Task::State::stored))
        stored += (stored.empty() ? "" : ", ") + task.key().partition.text;
    }
    TimelineEvent resumed;
    resumed.event = EventKind::resumed;
    resumed.detail = stored.empty() ? "only the input is stored so far"
                                    : "stored, and not computed again: " + stored;
    path.state.io.log(Log::Level::info, "job.resumed",
                      {{"job", job->id().text}, {"detail", resumed.detail}});
    job->count_recovery();
    path.lifecycle.record(*job, std::move(resumed));
  }
}

}  // namespace hyps::hub

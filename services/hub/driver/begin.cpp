#include "services/hub/driver/begin.hpp"

#include <algorithm>

#include "services/hub/files/files.hpp"
#include "services/hub/jobs/frame_order.hpp"
#include "services/hub/jobs/jobs.hpp"
#include "services/hub/jobs/timeline.hpp"
#include "services/hub/storage/keys.hpp"
#include "services/hub/tasks/recovery.hpp"
#include "services/hub/tasks/redo.hpp"

namespace hyps::hub {

namespace {

// How long ago that was. A clock that went back while the hub was down says: now.
Milliseconds age_of(const State& s, std::int64_t unix_ms) {
  return Milliseconds(std::max<std::int64_t>(0, s.now.unix_ms - unix_ms));
}

// Events told after a job's last record are not in its timeline; their ids must not come again.
constexpr std::uint64_t kEventIdGap = 1000;

void begin_models(State& s, Restored& restored) {
  for (auto& record : restored.plans) {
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
      if (record.plan.empty() || s.plans.contains(record.plan)) continue;
      record.plan = {};
      record.state = "waiting";
      record.problem = "its plan was lost; waits for a manager to plan it";
    }
  }
  for (auto& record : restored.models) {
    const PlanState* plan = s.plans.find(record.plan);
    if (record.options.keep_newest ||
        (plan != nullptr && plan->plan.objective == partition::Objective::throughput)) {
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

void begin_finished(State& s, Job job, const Restored& restored) {
  const JobId id = job.summary.id;
  Finished finished;
  finished.since = s.now.steady - age_of(s, job.summary.finished_unix_ms);
  const auto feature_maps = restored.feature_maps.find(id);
  finished.has_feature_maps = feature_maps != restored.feature_maps.end();
  if (finished.has_feature_maps) finished.feature_map_bytes = feature_maps->second;
  const bool is_announced = !restored.unannounced.contains(id);
  if (!is_announced) {
    finished.askers = std::move(job.askers);
    finished.answer = std::move(job.answer);
  }
  finished.summary = std::move(job.summary);
  s.finished.add(std::move(finished), is_announced, s.now.steady);
}

void forget_stored(State& s, Job& job) {
  store::Batch batch;
  std::erase_if(job.stored, [&](const auto& item) {
    if (item.first == partition::kImageTensor) return false;
    batch.deletes.push_back(feature_map_key(job.summary.id, item.first));
    batch.deletes.push_back(feature_map_ref_key(job.summary.id, item.first));
    return true;
  });
  s.io.persist(std::move(batch));
}

// The votes on what was forwarded before a verdict are lost: it is voted on again.
void redo_unconfirmed(State& s, Job& job, const Restored& restored) {
  const auto marks = restored.unconfirmed.find(job.summary.id);
  const PlanState* plan = job.plan;
  if (marks == restored.unconfirmed.end() || plan == nullptr) return;
  for (std::size_t i = 0; i < job.tasks.size(); ++i) {
    if (!marks->second.contains(plan->plan.partitions[i].name)) continue;
    redo_from(s, {&job, i},
              "the result was forwarded, and the hub restarted before its replicas agreed",
              TakeBack::moved);
  }
}

void begin_unfinished(State& s, Job job, const Restored& restored) {
  job.accepted_at = s.now.steady - age_of(s, job.summary.accepted_unix_ms);
  job.next_event += kEventIdGap;
  job.summary.state = JobState::waiting;
  if (const PlanState* plan = s.plans.find(job.summary.plan)) {
    job.summary.state = JobState::running;
    bind_plan(job, *plan);
  } else {
    job.summary.plan = {};
    if (job.stored.size() > 1) forget_stored(s, job);
  }
  Job& here = add_job(s, std::move(job));
  if (!here.stored.contains(partition::kImageTensor)) {
    fail_job(s, here, "the stored input is lost; send it again");
  } else if (s.models.find(here.summary.model) == nullptr) {
    fail_job(s, here, "the model is gone; deploy it and send the input again");
  } else {
    redo_unconfirmed(s, here, restored);
    if (here.summary.state == JobState::waiting) enqueue(s, here);
  }
}

void begin_jobs(State& s, Restored& restored) {
  // Subscribers use these numbers as cursors, so they must keep rising after a restored backup.
  s.jobs.skip_to(static_cast<std::uint64_t>(std::max<std::int64_t>(0, s.now.unix_ms)) * 1000 + 1);
  // This comes first, because restoring a job can end it, which takes a new number.
  for (const Job& job : restored.jobs) {
    s.jobs.skip_to(std::max(job.summary.sequence, job.summary.ended) + 1);
  }
  std::set<JobId> known;
  for (Job& job : restored.jobs) {
    if (job.summary.known_image) {
      s.io.erase({job_key(job.summary.id)});  // its feature maps are orphans below
      continue;
    }
    known.insert(job.summary.id);
    if (is_finished(job.summary.state)) {
      begin_finished(s, std::move(job), restored);
    } else {
      begin_unfinished(s, std::move(job), restored);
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

void begin(State& s, Restored restored) {
  for (const auto& what : restored.damaged) {
    s.io.log(Log::Level::error, "record.damaged", {{"record", what}});
  }
  begin_models(s, restored);
  begin_jobs(s, restored);
  supersede_overtaken_frames(s);
  restore_files(s, restored);
  s.retained_inputs = std::move(restored.retained_inputs);
  s.workers.tick(s.now.steady);
  s.tally.started_unix_ms = s.now.unix_ms;
}

void tell_resumed(State& s) {
  for (Job* unfinished : s.jobs.all()) {
    Job& job = *unfinished;
    if (job.summary.state == JobState::closing) continue;
    const PlanState* plan = job.plan;
    std::string stored;
    for (std::size_t i = 0; i < job.tasks.size() && plan != nullptr; ++i) {
      if (!job.tasks[i].is(Task::State::stored)) continue;
      stored += (stored.empty() ? "" : ", ") + plan->plan.partitions[i].name.text;
    }
    TimelineEvent resumed;
    resumed.event = "resumed";
    resumed.detail = stored.empty() ? "only the input is stored so far"
                                    : "stored, and not computed again: " + stored;
    s.io.log(Log::Level::info, "job.resumed",
             {{"job", job.summary.id.text}, {"detail", resumed.detail}});
    note_and_tell(s, job, std::move(resumed));
  }
}

}  // namespace hyps::hub

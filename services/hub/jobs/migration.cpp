#include "services/hub/jobs/migration.hpp"

#include <algorithm>

#include "services/hub/jobs/release.hpp"
#include "services/hub/jobs/timeline.hpp"
#include "services/hub/scheduler/objections.hpp"
#include "services/hub/storage/job_json.hpp"
#include "services/hub/storage/keys.hpp"

namespace hyps::hub {

namespace {

constexpr Milliseconds kGivenUp{30'000};  // a worker may come back in that time

bool is_at_rest(const Job& job) {
  return std::all_of(job.tasks.begin(), job.tasks.end(), [](const Task& task) {
    return task.is(Task::State::idle) || task.is(Task::State::stored);
  });
}

// Slices belong to the cut; all else are the same tensors in every plan of one network.
bool is_of_any_plan(const std::string& tensor) { return tensor.find('#') == std::string::npos; }

bool is_image(const std::string& tensor) { return tensor == partition::kImageTensor; }

bool can_run(const State& s, const PlanState& plan) {
  return std::ranges::all_of(
      plan.declared(), [&](const auto& partition) { return has_workers(s, plan, partition); });
}

// What the new plan has no use for is deleted.
template <typename Keep>
void migrate(State& s, Job& job, const PlanState& plan, const std::string& how, Keep keeps) {
  std::vector<std::string> dropped;
  std::erase_if(job.stored, [&](const auto& item) {
    if (keeps(item.first)) return false;
    dropped.push_back(item.first);
    return true;
  });
  drop_tasks(s, job);  // verdicts whose result nobody has fetched
  if (!dropped.empty()) delete_feature_maps(s, job.summary.id, std::move(dropped));
  bind_plan(job, plan);
  note_and_tell(s, job, {.event = "recovered", .detail = how + plan.id.text});
  // The old plan's record goes later: should this write be lost, so is that.
  s.io.put(job_key(job.summary.id), encode_job(job));
  s.due.plans = s.due.schedule = true;
}

// Of plans that jobs began with and that are not their model's any more.
void note_whether_they_can_run(State& s) {
  for (const auto& [id, plan] : s.plans) {
    const auto* model = s.models.find(plan.model);
    const bool is_old = model != nullptr && model->plan != id;
    s.plans.note_stalled(id, is_old && !can_run(s, plan), s.now.steady);
  }
}

}  // namespace

void migrate_jobs(State& s) {
  note_whether_they_can_run(s);
  for (auto& [sequence, job] : s.jobs.active()) {
    if (job.summary.state != JobState::running || !is_at_rest(job)) continue;
    if (s.ballots.has_unconfirmed(job.summary.id)) continue;
    const auto* model = s.models.find(job.summary.model);
    if (model == nullptr || model->plan == job.summary.plan) continue;
    const PlanState* current = job.plan;
    const PlanState* next = s.plans.find(model->plan);
    if (current == nullptr || next == nullptr) continue;
    if (model->state != "ready" && !can_run(s, *next)) continue;
    if (current->plan.model_digest == next->plan.model_digest) {
      migrate(s, job, *next, "continues with plan ", [&](const std::string& tensor) {
        // One plan may send a feature map as uint8, and the other as fp32.
        const cnn::Value* was = find_output(*current, tensor);
        const cnn::Value* is = find_output(*next, tensor);
        return is_of_any_plan(tensor) && (is == nullptr || was == nullptr || is->type == was->type);
      });
    } else if (current->stands_since && s.now.steady - *current->stands_since > kGivenUp) {
      migrate(s, job, *next,
              "the job's original model version has no workers left; restarts with plan ",
              is_image);
    }
  }
}

void restart_job(State& s, Job& job) {
  job.has_restarted = true;
  ++job.summary.recoveries;
  ++s.tally.models[job.summary.model].recovered;
  release_kept_results(s, job);
  migrate(s, job, *job.plan, "a band that only one worker held is lost; restarts with plan ",
          is_image);
}

}  // namespace hyps::hub

#include "services/hub/jobs/migration.hpp"

#include <algorithm>

#include "services/hub/scheduler/objections.hpp"

namespace hyps::hub {

namespace {

constexpr Milliseconds kGivenUp{30'000};  // a worker may come back in that time

bool is_at_rest(const Job& job) {
  return std::ranges::all_of(job.tasks(), [](const Task& task) {
    return task.is_waiting() || task.is(Task::State::stored);
  });
}

bool is_image(const Tensor& tensor) { return tensor.ref.tensor == partition::kImageTensor; }

// Slices depend on the cut. Other tensors are the same in every plan of one network, unless one
// plan sends them as uint8 and the other as fp32.
bool fits_both(const Tensor& tensor, const PlanState& old_plan, const PlanState& new_plan) {
  const cnn::Value* was = find_output(old_plan, tensor.ref.tensor);
  const cnn::Value* is = find_output(new_plan, tensor.ref.tensor);
  return tensor.ref.tensor.find('#') == std::string::npos &&
         tensor.location != Tensor::Location::worker &&
         (is == nullptr || was == nullptr || is->type == was->type);
}

bool can_run(const State& s, const PlanState& plan) {
  return std::ranges::all_of(
      plan.declared(), [&](const auto& partition) { return has_workers(s, plan, partition); });
}

}  // namespace

void Migration::migrate(Job& job, const PlanState& plan,
                        const std::function<bool(const Tensor&)>& keeps) {
  std::set<std::string> dropped;
  for (const auto& [name, tensor] : job.tensors()) {
    if (!keeps(tensor)) dropped.insert(name);
  }
  lifecycle_.release_tasks(job);
  store_.discard(job, dropped);
  lifecycle_.start(job, plan);
  due_.plans = true;
}

void Migration::tick() {
  for (const auto& [id, plan] : plans_) {
    const auto* model = s_.models.find(plan.model);
    const bool is_old = model != nullptr && model->plan != id;
    plans_.note_stalled(id, is_old && !can_run(s_, plan), s_.now.steady);
  }
  for (auto& [place, job] : jobs_.active()) {
    const auto* model = s_.models.find(job.model());
    if (!job.is(JobState::running) || model == nullptr || model->plan == job.plan()->id) continue;
    if (!is_at_rest(job) || s_.ballots.has_unconfirmed(job.id())) continue;
    const PlanState& current = *job.plan();
    // Resident tensors cannot move, so the job stays on its plan while that can run.
    const auto is_resident = [](const auto& one) {
      return one.second.location == Tensor::Location::worker;
    };
    if (!current.stands_since && std::ranges::any_of(job.tensors(), is_resident)) continue;
    const PlanState* next = plans_.find(model->plan);
    if (next == nullptr || (model->state != ModelState::ready && !can_run(s_, *next))) continue;
    std::string how = "continues with plan ";
    const bool is_same_network = current.plan.model_digest == next->plan.model_digest;
    if (is_same_network && current.revision == next->revision) {
      migrate(job, *next, [&](const Tensor& tensor) { return fits_both(tensor, current, *next); });
    } else if (current.stands_since &&
               (is_same_network || s_.now.steady - *current.stands_since > kGivenUp)) {
      migrate(job, *next, is_image);
      how = "the job's original model version has no workers left; restarts with plan ";
    } else {
      continue;
    }
    lifecycle_.record(job, {.event = EventKind::recovered, .detail = how + next->id.text});
  }
}

void Migration::requeue_untouched(const ModelName& model, const PlanId& plan) {
  for (Job* job : jobs_.all()) {
    if (!job->is(JobState::running) || job->model() != model || job->plan()->id == plan) continue;
    if (job->tensors().size() > 1 || !job->is_idle()) continue;
    lifecycle_.release_tasks(*job);
    lifecycle_.enqueue(*job);
  }
}

void Migration::fail_waiting(const ModelName& model, const std::string& why) {
  for (Job* job : jobs_.all()) {
    if (job->model() == model && job->is(JobState::waiting)) {
      lifecycle_.fail(*job, {FailureCode::model_failed, "the model cannot be run: " + why});
    }
  }
}

void Migration::restart(Job& job, const std::string& why) {
  job.return_outputs();
  lifecycle_.release_kept_outputs(job);
  migrate(job, *job.plan(), is_image);
  lifecycle_.record_recovery(job, {}, {}, why + "; restarts with plan " + job.plan()->id.text);
}

}  // namespace hyps::hub

#include "services/hub/state/job.hpp"

#include <algorithm>

namespace hyps::hub {

const char* to_string(JobState state) {
  switch (state) {
    case JobState::accepting:
    case JobState::waiting:
      return "waiting";
    case JobState::running:
    case JobState::closing:
      return "running";
    case JobState::done:
      return "done";
    case JobState::failed:
      return "failed";
    case JobState::superseded:
      return "superseded";
  }
  return "failed";
}

bool is_finished(JobState state) {
  return state == JobState::done || state == JobState::failed || state == JobState::superseded;
}

JobState outcome_of(const JobSummary& job) {
  if (!job.superseded_by.empty()) return JobState::superseded;
  return job.error.empty() ? JobState::done : JobState::failed;
}

const partition::Partition& partition_of(const Job& job, std::size_t index) {
  return job.tasks[index].reuses() ? job.plan->reusing.at(index) : job.plan->plan.partitions[index];
}

bool inputs_stored(const Job& job, const partition::Partition& partition) {
  return std::all_of(partition.inputs.begin(), partition.inputs.end(),
                     [&](const auto& input) { return job.stored.contains(input.name); });
}

std::vector<protocol::TensorRef> inputs_of(const Job& job, const partition::Partition& partition) {
  std::vector<protocol::TensorRef> inputs;
  for (const auto& input : partition.inputs) inputs.push_back(job.stored.at(input.name));
  return inputs;
}

bool outputs_stored(const Job& job, const partition::Partition& partition) {
  return std::all_of(partition.outputs.begin(), partition.outputs.end(),
                     [&](const auto& output) { return job.stored.contains(output.name); });
}

protocol::TaskKey key_of(const Job& job, const partition::Partition& partition) {
  return {job.summary.id, job.summary.plan, partition.name};
}

void bind_plan(Job& job, const PlanState& plan) {
  job.plan = &plan;
  job.summary.plan = plan.id;
  job.summary.partitions = std::ssize(plan.declared());
  job.is_fused = false;
  job.summary.stored = 0;
  job.tasks.assign(plan.plan.partitions.size(), {});
  job.made_by.clear();
  job.resident.clear();
  for (std::size_t i = 0; i < job.tasks.size(); ++i) {
    if (!outputs_stored(job, plan.plan.partitions[i])) continue;
    job.tasks[i].mark_stored();
    ++job.summary.stored;
  }
}

}  // namespace hyps::hub

#include "services/hub/scheduler/capacity.hpp"

#include <algorithm>

#include "common/cluster/messaging/parcel.hpp"
#include "common/model/cnn/sharing.hpp"
#include "services/hub/scheduler/assignment.hpp"
#include "services/hub/scheduler/ranking.hpp"
#include "services/hub/tuning.hpp"

namespace hyps::hub {

namespace {

using Admission = planning::Policy::Admission;

constexpr std::int64_t kMaxBatch = 64;
constexpr double kMaxSmallTasks = 64;  // A worker keeps at most 256 tasks.
constexpr std::int64_t kMaxRunningJobs = 256;
// The inputs and outputs of several tasks may take a quarter of a worker's memory, because it
// declines more. Tasks beyond worker_credits, for batches, may take an eighth.
constexpr std::int64_t kHeldShare = 4;
constexpr std::int64_t kBatchShare = 8;

std::int64_t max_batch_of(const Worker& worker) {
  return std::clamp<std::int64_t>(worker.info.max_batch, 1, kMaxBatch);
}

std::int64_t total_bytes(const std::vector<cnn::Value>& values) {
  std::int64_t bytes = 0;
  for (const cnn::Value& value : values) bytes += value.bytes();
  return bytes;
}

std::int64_t bytes_of_task(const partition::Partition& partition) {
  return total_bytes(partition.inputs) + total_bytes(partition.outputs);
}

bool shares_work(const PlanState& plan) {
  return std::ranges::any_of(plan.routes, [&](const auto& entry) {
    return entry.second.size() > 1 && !plan.plan.find(entry.first)->replication.votes();
  });
}

// If a stage's transfers take nearly as long as computing, one task in reserve cannot hide them.
std::int64_t tasks_per_credit(const State& s, const PlanState& plan, std::size_t index,
                              const Worker& worker) {
  const partition::Partition& stage = plan.plan.partitions[index];
  const bool waits = plan.policy.is_pipeline && partition::has_layers(stage.kind) &&
                     plan.costs.is_measured(index) &&
                     plan.costs.turnaround_ms(index, worker.device, s.now.steady) >
                         tuning::kLongTurnaround * compute_ms(s, plan, index, worker);
  return std::max(batch_of(worker, stage),
                  std::min<std::int64_t>(waits ? 2 : 1, max_batch_of(worker)));
}

}  // namespace

std::int64_t batch_of(const Worker& worker, const partition::Partition& partition) {
  const bool gains = cnn::is_worth_sharing(partition.cost.weight_bytes, partition.cost.flops);
  return gains || abilities_of(worker).queues_tasks ? max_batch_of(worker) : 1;
}

std::int64_t max_credits(const State& s, const Worker& worker) {
  return s.config.worker_credits * max_batch_of(worker);
}

bool is_short(const State& s, const Task& task, const Worker& worker) {
  return abilities_of(worker).is_predictable && task.plan().costs.is_measured(task.index()) &&
         compute_ms(s, task, worker) * static_cast<double>(s.config.worker_credits) <
             static_cast<double>(s.config.worker_ahead_ms);
}

std::size_t max_small_tasks(const State& s, const Task& task, const Worker& worker) {
  if (!is_short(s, task, worker)) return 0;
  // A vote needs credits on all replicas at once, which a stream's long tasks would never leave.
  const partition::Partition& step = task.partition();
  const planning::Policy& policy = task.plan().policy;
  if (policy.is_for_stream && policy.admission != Admission::regions &&
      !partition::has_layers(step.kind) && std::ranges::all_of(step.outputs, is_small)) {
    const auto bytes =
        static_cast<double>(task.job().image_bytes()) + static_cast<double>(bytes_of_task(step));
    const double share =
        static_cast<double>(worker.info.memory_bytes) / tuning::kMemoryOverStepInputs;
    return static_cast<std::size_t>(std::min(share / bytes, kMaxSmallTasks));
  }
  // An input that is not stored yet is being relayed, so it takes several chunks.
  const auto is_small_input = [&](const cnn::Value& input) {
    const Tensor* tensor = lookup(task.job().tensors(), input.name);
    return tensor != nullptr &&
           (tensor->ref.bytes <= bus::kSmallTensorBytes || is_on_worker(s, task, *tensor, worker));
  };
  if (!std::ranges::all_of(task.partition().inputs, is_small_input) ||
      !std::ranges::all_of(task.partition().outputs, is_small)) {
    return 0;
  }
  const double ms = std::max(compute_ms(s, task, worker), 0.001);
  return static_cast<std::size_t>(
      std::min(static_cast<double>(s.config.worker_ahead_ms) / ms, kMaxSmallTasks));
}

bool has_credit(const State& s, const Task& task, const Worker& worker) {
  const Credits& credits = worker.credits;
  if (const auto limit = max_small_tasks(s, task, worker); limit > 0)
    return credits.quick() < limit;
  const auto expected = s.tensors.expected_tasks(worker.info.id, task.key());
  const auto tasks = static_cast<std::int64_t>(credits.size() - credits.quick() - credits.parked() +
                                               expected.size());
  if (tasks == 0) return true;

  // The largest batch counts, because a task that feeds it on the same worker must not wait.
  std::int64_t batch = tasks_per_credit(s, task.plan(), task.index(), worker);
  std::int64_t held = 0;
  for (const auto* keys : {&credits.all(), &expected}) {
    for (const protocol::TaskKey& key : *keys) {
      const PlanState* plan = s.plans.find(key.plan);
      const auto* partition = plan == nullptr ? nullptr : plan->plan.find(key.partition);
      if (partition == nullptr) continue;
      held += bytes_of_task(*partition);
      batch = std::max(batch, batch_of(worker, *partition));
    }
  }
  const auto memory = static_cast<std::int64_t>(worker.info.memory_bytes);
  if (tasks < s.config.worker_credits) {
    return held + bytes_of_task(task.partition()) <= memory / kHeldShare;
  }
  return held < memory / kBatchShare && tasks < s.config.worker_credits * batch;
}

// In a throughput plan, or where workers share a partition, each worker should compute one task
// while the next arrives.
std::int64_t max_running_jobs(const State& s, const PlanState& plan) {
  const Admission admission = plan.policy.admission;
  if (admission == Admission::one_job) return 1;
  if (admission == Admission::regions) {
    const auto workers = std::ssize(plan.routes_of(plan.plan.partitions[1].name));
    return s.config.worker_credits * std::max<std::int64_t>(1, workers);
  }
  if (admission == Admission::configured && !shares_work(plan) && plan.accelerator_routes.empty()) {
    return s.config.jobs_in_flight;
  }
  std::map<WorkerId, std::int64_t> largest_batches;
  for (const auto& [name, routes] : plan.routes) {
    const auto index = index_of(plan, name);
    for (const auto& route : routes) {
      const Worker* worker = s.workers.find(route.worker);
      if (!index || worker == nullptr) continue;
      std::int64_t& batch = largest_batches[route.worker];
      batch = std::max(batch, tasks_per_credit(s, plan, *index, *worker));
    }
  }
  for (const protocol::Route& route : plan.accelerator_routes) {
    if (const Worker* worker = s.workers.find(route.worker))
      largest_batches[route.worker] = max_batch_of(*worker);
  }
  std::int64_t credits = 0;
  for (const auto& [worker, batch] : largest_batches) credits += s.config.worker_credits * batch;
  return std::max(s.config.jobs_in_flight, credits);
}

bool may_start(const State& s, const PlanState& plan, std::int64_t running, std::int64_t limit) {
  if (running < limit || plan.policy.admission == Admission::regions) return running < limit;
  std::int64_t bytes = 0;
  for (const auto& partition : plan.plan.partitions) bytes += total_bytes(partition.outputs);
  return running < kMaxRunningJobs && (running + 1) * bytes <= s.config.bytes_in_flight;
}

std::int64_t initial_weight(const PlanState& plan) {
  return plan.policy.admission == Admission::regions ? plan.plan.partitions[1].max_regions : 1;
}

std::int64_t weight_of(const Job& job) {
  const PlanState& plan = *job.plan();
  if (plan.policy.admission != Admission::regions || !job.count_regions(plan.fanouts.front()))
    return initial_weight(plan);
  return std::max<std::int64_t>(1, std::ranges::count_if(job.tasks(), [&](const Task& task) {
                                  return plan.fanout_of(task.index()) != nullptr &&
                                         task.is_needed() && !task.is(Task::State::stored);
                                }));
}

std::size_t memory_of_closing(const Job& job) {
  constexpr std::size_t kCopies = 4;  // As received, parsed, published and written.
  return kCopies * job.record().answer.size() + job.tasks().size() * sizeof(Task) +
         job.record().timeline.size() * sizeof(TimelineEvent);
}

}  // namespace hyps::hub

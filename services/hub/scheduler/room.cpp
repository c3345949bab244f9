#include "services/hub/scheduler/room.hpp"

#include <algorithm>

#include "common/cnn/sharing.hpp"
#include "services/hub/scheduler/quick.hpp"

namespace hyps::hub {

std::int64_t batch_of(const Worker& worker, const partition::Partition& partition) {
  if (!cnn::is_worth_sharing(partition.cost.weight_bytes, partition.cost.flops)) return 1;
  return std::clamp<std::int64_t>(worker.info.max_batch, 1, kMostBatch);
}

std::int64_t most_credits_of(const State& s, const Worker& worker) {
  return s.config.worker_credits * std::clamp<std::int64_t>(worker.info.max_batch, 1, kMostBatch);
}

namespace {

// What a worker holds for one task: its inputs and outputs.
std::int64_t bytes_of_task(const partition::Partition& partition) {
  std::int64_t bytes = 0;
  for (const auto* values : {&partition.inputs, &partition.outputs}) {
    for (const auto& value : *values) bytes += value.bytes();
  }
  return bytes;
}

// What a worker holds or will hold for these tasks.
std::int64_t bytes_of_tasks(const State& s, const std::set<protocol::TaskKey>& tasks) {
  std::int64_t bytes = 0;
  for (const auto& key : tasks) {
    const auto* plan = s.plans.find(key.plan);
    const auto* partition = plan == nullptr ? nullptr : plan->plan.find(key.partition);
    if (partition != nullptr) bytes += bytes_of_task(*partition);
  }
  return bytes;
}

// The largest batch among what it has in hand, or is about to have: what feeds that one, on the
// same worker, must not be held up.
std::int64_t largest_batch(const State& s, const Worker& worker,
                           const std::set<protocol::TaskKey>& expected,
                           const partition::Partition& next) {
  std::int64_t largest = batch_of(worker, next);
  for (const auto* tasks : {&worker.credits.all(), &expected}) {
    for (const auto& task : *tasks) {
      const auto* plan = s.plans.find(task.plan);
      const auto* found = plan == nullptr ? nullptr : plan->plan.find(task.partition);
      if (found != nullptr) largest = std::max(largest, batch_of(worker, *found));
    }
  }
  return largest;
}

}  // namespace

bool has_credit(const State& s, const Worker& worker, const Job& job, std::size_t index) {
  const PlanState& plan = s.plans.at(job.summary.plan);
  const std::size_t quick = worker.credits.quick();
  if (const auto most = most_quick_tasks(s, job, plan, index, worker.info.id); most > 0)
    return quick < most;
  const protocol::TaskKey key = key_of(job, plan.plan.partitions[index]);
  const std::set<protocol::TaskKey> expected = s.relays.expected_tasks(worker.info.id, key);
  const auto tasks = static_cast<std::int64_t>(worker.credits.size() - quick -
                                               worker.credits.parked() + expected.size());
  if (tasks == 0) return true;
  const auto memory = static_cast<std::int64_t>(worker.info.memory_bytes);
  const std::int64_t held = bytes_of_tasks(s, worker.credits.all()) + bytes_of_tasks(s, expected);
  if (tasks < s.config.worker_credits) {
    return held + bytes_of_task(plan.plan.partitions[index]) <= memory / kHeldShare;
  }
  if (held >= memory / kBatchShare) return false;
  const auto& partition = plan.plan.partitions[index];
  return tasks < s.config.worker_credits * largest_batch(s, worker, expected, partition);
}

}  // namespace hyps::hub

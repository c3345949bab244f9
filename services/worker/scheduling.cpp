// The part of Core that decides what the compute thread loads or computes next.
#include <algorithm>
#include <utility>

#include "common/plan/partition/regions.hpp"
#include "services/worker/core.hpp"

namespace hyps::worker {

using protocol::TaskKey;

namespace {

constexpr int kMaxOvertaken = 8;
constexpr Milliseconds kMaxPreloadDelay{3000};

// Overlapping would keep a partition that gains from batches from ever forming one.
bool may_overlap(const TaskKey& task, const Partition& partition) {
  return protocol::is_fused(task.partition) && !partition.gains_from_batches;
}

bool runs_before(const Task& task, const Task* other) {
  return other == nullptr ||
         std::pair(!task.is_awaited, task.id) < std::pair(!other->is_awaited, other->id);
}

// The decoded image and the raw outputs.
std::uint64_t frame_bytes(const Needs& needs) { return needs.inputs + needs.outputs; }

}  // namespace

void Core::schedule() {
  // A stream may never leave the worker idle, and its next plan starts only once it is loaded.
  Partition* ahead = partitions_.preloadable();
  if (ahead == nullptr || partitions_.loading() > 0) preloaded_at_ = now_.steady;
  const bool is_overdue = now_.steady - preloaded_at_ >= kMaxPreloadDelay;
  if (outstanding_ > 0) {
    if (!is_overdue) start_second_frame();
    return;
  }
  Partition* partition = nullptr;
  if (is_overdue || choose_task(partition) == nullptr) {
    waiting_ = waited_ = false;
    if (ahead != nullptr) start_loading(*ahead);
    return;
  }
  if (partition->state != PartitionState::loaded) return start_loading(*partition);
  const Batch batch = batch_of(*partition);
  const Milliseconds time = patience(*partition, batch);
  if (time.count() == 0) return start_computing(*partition, batch);
  wait(time);
}

// Only the oldest task is considered, so that other work gets its turn when both frames are done.
void Core::start_second_frame() {
  if (!config_.overlaps_frames || outstanding_ != 1 || frames_.size() != 1) return;
  TaskMap::value_type* oldest = nullptr;
  for (auto& entry : tasks_.all()) {
    if (entry.second.state != TaskState::ready) continue;
    if (oldest == nullptr || entry.second.id < oldest->second.id) oldest = &entry;
  }
  if (oldest == nullptr || oldest->second.loan != Loan::none) return;
  auto& [key, task] = *oldest;
  Partition* partition = partitions_.next_for(key);
  if (partition != nullptr && partition->state == PartitionState::loaded &&
      may_overlap(key, *partition) && frame_bytes(partition->needs) <= partitions_.spare_bytes()) {
    start_computing(*partition, {{key, &task}});
  }
}

// Returns the oldest task whose partition is loaded. The oldest of all goes first once it has been
// overtaken often enough, or if no loaded partition has work.
Task* Core::choose_task(Partition*& partition) {
  Task* oldest = nullptr;
  Task* oldest_loaded = nullptr;
  Partition* of_oldest = nullptr;
  Partition* of_loaded = nullptr;
  for (auto& [key, task] : tasks_.all()) {
    if (task.state != TaskState::ready) continue;
    Partition* candidate = partitions_.next_for(key);
    if (candidate == nullptr) continue;
    if (runs_before(task, oldest)) {
      oldest = &task;
      of_oldest = candidate;
    }
    if (candidate->state != PartitionState::loaded) continue;
    if (runs_before(task, oldest_loaded)) {
      oldest_loaded = &task;
      of_loaded = candidate;
    }
  }
  if (oldest == nullptr || oldest_loaded == nullptr || oldest->overtaken >= kMaxOvertaken) {
    partition = of_oldest;
    return oldest;
  }
  if (oldest != oldest_loaded) ++oldest->overtaken;
  partition = of_loaded;
  return oldest_loaded;
}

// Each further image needs memory beside the tasks' inputs and outputs.
std::size_t Core::most_in_batch(const Partition& partition) const {
  if (!partition.gains_from_batches) return 1;
  const std::uint64_t each = std::max<std::uint64_t>(partition.needs.further_image, 1);
  const std::uint64_t further = tasks_.free_bytes() / each;
  return std::clamp<std::uint64_t>(config_.info.max_batch, 1, further + 1);
}

// Returns how long each task has had all its inputs.
std::vector<Milliseconds> Core::ages_of(const Batch& batch) const {
  std::vector<Milliseconds> ages;
  ages.reserve(batch.size());
  for (const auto& [key, task] : batch) ages.push_back(now_.steady - task->progress);
  return ages;
}

// Returns the partition's oldest ready tasks, as many as should be computed together.
Core::Batch Core::batch_of(const Partition& partition) {
  Batch batch;
  for (auto& [key, task] : tasks_.all()) {
    const bool ready = task.state == TaskState::ready && partitions_.next_for(key) == &partition;
    if (ready) batch.emplace_back(key, &task);
  }
  std::sort(batch.begin(), batch.end(),
            [](const auto& a, const auto& b) { return a.second->id < b.second->id; });
  if (batch.front().second->loan != Loan::none) return {batch.front()};
  // Fused and unfused tasks of a partition cannot share a batch.
  const bool is_fused = protocol::is_fused(batch.front().first.partition);
  std::erase_if(batch, [&](const auto& entry) {
    return protocol::is_fused(entry.first.partition) != is_fused ||
           entry.second->loan != Loan::none;
  });
  if (const std::size_t most = most_in_batch(partition); batch.size() > most) batch.resize(most);
  batch.resize(partition.batching.size(ages_of(batch), config_.batch_latency));
  return batch;
}

// Returns how long to wait for a larger batch, which is zero if any other task is ready.
Milliseconds Core::patience(const Partition& partition, const Batch& batch) const {
  if (waited_ || batch.size() >= most_in_batch(partition)) return Milliseconds(0);
  const auto& all = tasks_.all();
  const auto ready = std::count_if(all.begin(), all.end(), [](const auto& entry) {
    return entry.second.state == TaskState::ready;
  });
  if (std::cmp_not_equal(ready, batch.size())) return Milliseconds(0);
  return std::min(config_.batch_wait,
                  partition.batching.patience(ages_of(batch), config_.batch_latency));
}

void Core::wait(Milliseconds time) {
  if (waiting_) return;
  waiting_ = true;
  effects_.emplace_back(Wait{++wait_, time});
}

// The end of an interrupted wait is ignored.
void Core::on(const Waited& event) {
  if (waiting_ && event.wait == wait_) waited_ = true;
}

void Core::start_computing(Partition& partition, const Batch& batch) {
  Compute compute{partition.serial, {}};
  const TaskKey& first = batch.front().first;
  if (const auto stages = protocol::stages_of(first.partition); stages.size() > 1) {
    for (const PartitionName& stage : stages) {
      compute.stages.push_back(partitions_.find({first.plan, stage})->serial);
    }
  }
  std::size_t input_bytes = 0;
  for (const auto& [key, task] : batch) {
    Compute::Item item{task->id, {}, key.job};
    for (const protocol::TensorRef& ref : task->wanted) {
      item.inputs.push_back({ref.tensor, task->inputs.at(ref.tensor).data});
    }
    if (const auto number = protocol::number_of(key.partition)) {
      item.inputs.push_back({hyps::partition::kNumberTensor, Blob::of(std::to_string(*number))});
    }
    compute.items.push_back(std::move(item));
    input_bytes += task->input_bytes();
    task->state = TaskState::computing;
    log(Log::Level::debug, "computing",
        {{"job", key.job.text}, {"partition", to_string(key_of(key))}});
  }
  if (batch.size() > 1) {
    log(Log::Level::debug, "computing.together",
        {{"partition", to_string(partition.key())}, {"images", std::to_string(batch.size())}});
  }
  add(partitions_.begin_computing(partition));
  const Needs& needs = partition.needs;
  const Loan loan = batch.front().second->loan;
  if (loan != Loan::none) compute.borrowed_bytes = partitions_.image_bytes(loan);
  add(partitions_.lend_weights(loan == Loan::weights));
  if (may_overlap(first, partition) && loan == Loan::none) {
    compute.is_second = outstanding_ > 0;
    compute.has_room_for_twin =
        frame_bytes(needs) + needs.weights + needs.activations <= partitions_.spare_bytes();
    frames_[compute.items.front().task] = input_bytes;
    lend_to_frames();
  } else {
    tasks_.begin_computing(input_bytes,
                           (batch.size() - 1) * static_cast<std::size_t>(needs.further_image));
  }
  outstanding_ += batch.size();
  computing_ = partition.serial;
  waiting_ = waited_ = false;
  effects_.emplace_back(std::move(compute));
}

// The compute thread has finished a load or a task.
void Core::answered(std::optional<TaskId> task) {
  if (task && frames_.erase(*task) > 0) lend_to_frames();
  if (--outstanding_ > 0) return;
  tasks_.end_computing();
  add(partitions_.lend_weights(false));
}

void Core::lend_to_frames() {
  std::size_t input_bytes = 0;
  for (const auto& [task, bytes] : frames_) input_bytes += bytes;
  tasks_.begin_computing(input_bytes, 0);
}

// A batch's last result tells how long it took.
void Core::learn(const Computed& event) {
  Partition* partition = partitions_.find(computing_);
  if (outstanding_ > 0 || partition == nullptr) return;
  partition->batching.note(event.together, event.compute_us * event.together);
}

bool Core::has_work(const Partition& partition) {
  const auto& all = tasks_.all();
  return std::any_of(all.begin(), all.end(), [&](const auto& entry) {
    return entry.second.state == TaskState::ready && needs(entry.first, partition.key());
  });
}

void Core::start_loading(Partition& partition) {
  Effects effects =
      partitions_.load(partition, [this](const Partition& other) { return has_work(other); });
  ++outstanding_;
  waiting_ = waited_ = false;
  add(std::move(effects));
}

}  // namespace hyps::worker

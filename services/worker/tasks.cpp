#include "services/worker/tasks.hpp"

#include <algorithm>

namespace hyps::worker {

using protocol::TaskKey;
using protocol::TensorRef;

namespace {

// Room is taken from what is announced, so a frame cannot promise more than anybody holds.
std::uint64_t saturating_sum(const std::vector<TensorRef>& refs, std::uint64_t limit) {
  std::uint64_t sum = 0;
  for (const TensorRef& ref : refs) {
    if (ref.bytes > limit - sum) return limit + 1;
    sum += ref.bytes;
  }
  return sum;
}

}  // namespace

std::vector<TaskKey> Tasks::keys() const {
  std::vector<TaskKey> keys;
  for (const auto& [key, task] : tasks_) keys.push_back(key);
  return keys;
}

Task* Tasks::find(const TaskKey& key) {
  const auto found = tasks_.find(key);
  return found == tasks_.end() ? nullptr : &found->second;
}

Task* Tasks::find(TaskId id) {
  const auto found = std::find_if(tasks_.begin(), tasks_.end(),
                                  [&](const auto& entry) { return entry.second.id == id; });
  return found == tasks_.end() ? nullptr : &found->second;
}

void Tasks::erase(const TaskKey& key) {
  const auto found = tasks_.find(key);
  if (found == tasks_.end()) return;
  const auto& streams = found->second.streams;
  abandoned_.insert(abandoned_.end(), streams.begin(), streams.end());
  tasks_.erase(found);
}

void Tasks::forget(const TaskKey& key, Milliseconds now) {
  const Task* task = find(key);
  if (task == nullptr) return kept_.drop(key);
  kept_.keep(key, task->outputs, now);
  erase(key);
}

Task* Tasks::open(const TaskKey& key, Epoch epoch, Milliseconds now) {
  if (tasks_.size() >= limits_.tasks && !tasks_.contains(key)) {
    ++counters_.refused;
    return nullptr;
  }
  erase(key);
  Task task;
  task.id = ++last_id_;
  task.epoch = epoch;
  task.progress = now;
  return &tasks_.insert_or_assign(key, std::move(task)).first->second;
}

// ---- its Run ----------------------------------------------------------------------------------

Tasks::Outcome Tasks::on_run(const protocol::Run& run, Milliseconds now) {
  if (saturating_sum(run.inputs, buffers_.most()) > buffers_.most()) {
    ++counters_.refused;
    return Outcome::too_large;
  }
  std::erase(expired_, run.task);
  Task* task = find(run.task);
  if (task != nullptr && run.epoch < task->epoch) {
    ++counters_.stale;
    return Outcome::dropped;
  }
  const bool same_inputs = task != nullptr && task->has_run && task->wanted == run.inputs;
  if (same_inputs) {
    // What is here, computed or not, is what the new epoch wants too.
    ++counters_.repeated;
    task->epoch = run.epoch;
    task->digests_only = run.digests_only;
    task->resident = run.shared;
    if (task->state != TaskState::receiving) return Outcome::known;
    task->shared.insert(run.shared.begin(), run.shared.end());
    take_shared(tasks_, run.task, *task);
    kept_.give(run.task, *task);
    return task->becomes_ready() ? Outcome::ready : Outcome::known;
  }
  const bool fits = task != nullptr && !task->has_run && task->epoch == run.epoch;
  if (!fits) task = open(run.task, run.epoch, now);
  return task == nullptr ? Outcome::dropped : take_run(*task, run, now);
}

Tasks::Outcome Tasks::take_run(Task& task, const protocol::Run& run, Milliseconds now) {
  task.has_run = true;
  task.digests_only = run.digests_only;
  task.resident = run.shared;
  task.wanted = run.inputs;
  task.progress = now;
  counters_.mismatched += std::erase_if(task.inputs, [&](const auto& input) {
    const TensorRef* ref = task.wants(input.first);
    return ref == nullptr || !input.second.is(*ref);
  });
  task.shared = {run.shared.begin(), run.shared.end()};
  take_shared(tasks_, run.task, task);
  kept_.give(run.task, task);
  return task.becomes_ready() ? Outcome::ready : Outcome::waiting;
}

// ---- its inputs -------------------------------------------------------------------------------

bool Tasks::takes(const Task& task, const bus::TensorComing& input) {
  if (task.state != TaskState::receiving) return false;
  const bool known = task.inputs.contains(input.tensor);
  // The latest sending counts: what was relayed may have turned out not to be the result.
  if (!task.has_run) return known || task.inputs.size() < kMaxInputs;
  if (known) return false;
  const TensorRef* ref = task.wants(input.tensor);
  return ref != nullptr && ref->bytes == input.bytes;
}

bool Tasks::admit(const bus::TensorComing& input, Milliseconds now) {
  // The input was late, not lost. With the same timeout, its repetition would expire too.
  if (std::erase(expired_, input.task) > 0) stall_ = std::min(2 * stall_, kMaxStall);
  Task* task = find(input.task);
  if (task != nullptr && input.epoch < task->epoch) {
    ++counters_.stale;
    return false;
  }
  const bool receiving = task == nullptr || task->state == TaskState::receiving;
  const bool newer = task == nullptr || input.epoch > task->epoch;
  // Beyond receiving, the coming Run tells whether this is news.
  if (!receiving || (!newer && !takes(*task, input))) {
    ++counters_.repeated;
    return false;
  }
  if (!arrivals_.contains(input)) {
    arrivals_.drop_older(input);
    if (!buffers_.has_room_for(input, tasks_, arrivals_)) {
      ++counters_.refused;
      return false;
    }
    arrivals_.add(input);
  }
  if (newer) task = open(input.task, input.epoch, now);
  if (task == nullptr) return false;
  task->progress = now;
  note_progress(tasks_, input, now);
  return true;
}

void Tasks::on_coming(const bus::TensorComing& input, Milliseconds now) {
  if (!admit(input, now)) arrivals_.drop(input.stream);
}

void Tasks::on_arrived(bus::Arrival arrival, Milliseconds now) {
  const bool is_wanted = admit(
      {bus::kHub, arrival.stream, arrival.task, arrival.epoch, arrival.tensor, arrival.data.size()},
      now);
  arrivals_.end(arrival.stream);
  if (!is_wanted) return;
  Task& task = *find(arrival.task);
  Input input{std::move(arrival.data), arrival.digest};
  if (task.has_run) {
    const TensorRef* ref = task.wants(arrival.tensor);
    if (ref == nullptr || !input.is(*ref)) {
      ++counters_.mismatched;
      return;
    }
  }
  give_shared(tasks_, arrival.task, arrival.tensor, input);
  task.inputs.insert_or_assign(std::move(arrival.tensor), std::move(input));
  task.becomes_ready();
}

void Tasks::on_lost(const bus::TensorLost& lost) {
  arrivals_.end(lost.tensor.stream);
  if (lost.error.kind == ErrorKind::corrupt) ++counters_.mismatched;
  if (lost.error.kind == ErrorKind::overloaded) ++counters_.refused;
}

std::vector<TaskKey> Tasks::expire(Milliseconds now,
                                   const std::function<bool(const TaskKey&)>& is_assigned) {
  if (now - last_expiry_ > 2 * kMaxStall) stall_ = kStall;
  std::vector<TaskKey> expired;
  for (const auto& [key, task] : tasks_) {
    if (now - task.progress < stall_) continue;
    const bool waits_for_hub =
        task.state == TaskState::receiving || (task.state == TaskState::ready && !is_assigned(key));
    if (waits_for_hub) expired.push_back(key);
  }
  for (const TaskKey& key : expired) erase(key);
  counters_.expired += expired.size();
  if (!expired.empty()) {
    expired_ = expired;
    last_expiry_ = now;
  }
  return expired;
}

}  // namespace hyps::worker

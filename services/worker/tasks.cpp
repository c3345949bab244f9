#include "services/worker/tasks.hpp"

#include <algorithm>
#include <optional>

#include "common/plan/partition/plan.hpp"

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

bool is_same_job(const TaskKey& a, const TaskKey& b) { return a.job == b.job && a.plan == b.plan; }

// An input of a chained step is enclosed in it, or is the output of an earlier step.
std::optional<TensorRef> find_input(const TaskMap& tasks, const Step& step,
                                    const std::string& name) {
  for (const auto& [tensor, data] : step.enclosed) {
    if (tensor == name) return TensorRef{name, data.size(), digest_of(data.bytes())};
  }
  for (const auto& [key, task] : tasks) {
    if (!is_same_job(key, step.task)) continue;
    for (const Output& output : task.outputs) {
      if (output.ref.tensor == name) return output.ref;
    }
  }
  return std::nullopt;
}

void take_output_rules(Task& task, const Step& step) {
  task.digests_only = step.digests_only;
  task.kept = step.kept;
  task.wants_secure_digests = step.wants_secure_digests;
  task.is_stored = step.is_stored;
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

void Tasks::keep_image(const TaskKey& key, Milliseconds now) {
  const auto& inputs = tasks_.at(key).inputs;
  const auto image = inputs.find(partition::kImageTensor);
  if (image == inputs.end()) return;
  const auto& [data, digest] = image->second;
  kept_.keep({key.job, key.plan, {}}, {{{image->first, data.size(), digest}, data}}, now);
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

// ---- its step ---------------------------------------------------------------------------------

Tasks::Outcome Tasks::on_step(const Step& step, Milliseconds now) {
  unchain(step.task);  // The chained step is older, and might withhold outputs that this one wants.
  if (saturating_sum(step.inputs, buffers_.most()) > buffers_.most()) {
    ++counters_.refused;
    return Outcome::too_large;
  }
  std::erase(expired_, step.task);
  Task* task = find(step.task);
  if (task != nullptr && step.epoch < task->epoch) {
    ++counters_.stale;
    return Outcome::dropped;
  }
  const bool same_inputs = task != nullptr && task->has_run && task->wanted == step.inputs;
  if (same_inputs) {
    // What is here, computed or not, is what the new epoch wants too.
    ++counters_.repeated;
    task->epoch = step.epoch;
    take_output_rules(*task, step);
    if (task->state != TaskState::receiving) return Outcome::known;
    task->shared.insert(step.shared.begin(), step.shared.end());
    take_shared(tasks_, step.task, *task);
    kept_.give(step.task, *task);
    return task->becomes_ready() ? Outcome::ready : Outcome::known;
  }
  const bool fits = task != nullptr && !task->has_run && task->epoch == step.epoch;
  if (!fits) task = open(step.task, step.epoch, now);
  return task == nullptr ? Outcome::dropped : take_step(*task, step, now);
}

Tasks::Outcome Tasks::take_step(Task& task, const Step& step, Milliseconds now) {
  task.has_run = true;
  take_output_rules(task, step);
  task.wanted = step.inputs;
  task.progress = now;
  for (const auto& [tensor, data] : step.enclosed)
    task.inputs.insert_or_assign(tensor, Input{data, digest_of(data.bytes())});
  counters_.mismatched += std::erase_if(task.inputs, [&](const auto& input) {
    const TensorRef* ref = task.wants(input.first);
    return ref == nullptr || !input.second.is(*ref);
  });
  task.shared = {step.shared.begin(), step.shared.end()};
  take_shared(tasks_, step.task, task);
  kept_.give(step.task, task);
  return task.becomes_ready() ? Outcome::ready : Outcome::waiting;
}

void Tasks::unchain(const TaskKey& key) {
  std::erase_if(chained_, [&](const Step& step) { return step.task == key; });
}

void Tasks::chain(const Step& step) {
  unchain(step.task);
  if (chained_.size() < kMaxChained) chained_.push_back(step);
}

std::vector<Step> Tasks::take_unblocked(const JobId& job) {
  std::vector<Step> ready;
  std::erase_if(chained_, [&](const Step& step) {
    if (step.task.job != job) return false;
    std::vector<TensorRef> inputs;
    for (const std::string& name : step.shared) {
      auto input = find_input(tasks_, step, name);
      if (!input) return false;
      inputs.push_back(std::move(*input));
    }
    ready.emplace_back(step).inputs = std::move(inputs);
    return true;
  });
  return ready;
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
  if (std::ranges::count(expired_, input.task) > 0) {
    stall_ = std::min(2 * stall_, kMaxStall);
    expired_.clear();  // The tasks that expired together met the same delay.
  }
  Task* task = find(input.task);
  if (task != nullptr && input.epoch < task->epoch) {
    ++counters_.stale;
    return false;
  }
  const bool receiving = task == nullptr || task->state == TaskState::receiving;
  const bool newer = task == nullptr || input.epoch > task->epoch;
  // Beyond receiving, the coming step tells whether this is news.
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
  std::erase_if(chained_, [&](const Step& step) {
    return std::ranges::none_of(tasks_,
                                [&](const auto& one) { return is_same_job(one.first, step.task); });
  });
  counters_.expired += expired.size();
  if (!expired.empty()) {
    expired_ = expired;
    last_expiry_ = now;
  }
  return expired;
}

}  // namespace hyps::worker

#include "fake_worker.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "common/cluster/security/secure_digest.hpp"
#include "common/plan/partition/overlaps.hpp"
#include "common/plan/partition/regions.hpp"

namespace hyps::hub {

namespace {

// As common/vision/image writes it.
std::string answer_of(const partition::Partition& report, const std::map<std::string, Blob>& inputs,
                      const std::string& top) {
  auto outputs = nlohmann::json::array();
  for (const auto& input : report.inputs) {
    outputs.push_back(
        {{"name", input.name}, {"digest", digest_of(inputs.at(input.name).bytes()).hex()}});
  }
  return nlohmann::json{{"outputs", outputs}, {"top", top}}.dump();
}

// A join reads the inputs of its job, and a numbered task has numbered outputs.
partition::Partition region_task(partition::Partition task, const Step& run) {
  task.inputs.clear();
  for (const auto& input : run.inputs) task.inputs.push_back({input.tensor, cnn::DType::u8, {}});
  task.name = run.task.partition;
  if (const auto number = protocol::number_of(task.name)) {
    for (cnn::Value& output : task.outputs) output.name = protocol::numbered(output.name, *number);
  }
  return task;
}

}  // namespace

std::map<std::string, Blob> compute(const partition::Partition& partition,
                                    const std::map<std::string, Blob>& inputs) {
  std::string seen = partition.name.text;
  for (const auto& input : partition.inputs) {
    seen += " " + input.name + "=" + digest_of(inputs.at(input.name).bytes()).hex();
  }
  std::map<std::string, Blob> outputs;
  for (const auto& output : partition.outputs) {
    std::string text = output.name + ":" + digest_of(std::string_view(seen)).hex();
    if (partition::is_region_list(output.name)) text.resize((1 + 3) * partition::kRegionRowBytes);
    const bool answer = output.name == partition::kAnswerTensor;
    outputs[output.name] = Blob::of(answer ? answer_of(partition, inputs, text) : text);
  }
  return outputs;
}

FakeWorker::FakeWorker(const partition::Plan* plan, const std::string& id, bool safe,
                       std::uint64_t incarnation)
    : plan_(plan) {
  info.id = WorkerId(id);
  info.safe_zone = safe;
  info.incarnation = incarnation;
  info.memory_bytes = 1U << 30U;
}

std::vector<Event> FakeWorker::hello() const {
  protocol::Hello hello{info, {}, sources};
  if (!fuses) std::erase(hello.info.capabilities, protocol::capability::kFusion);
  return {FromPeer{peer(), hello}};
}

std::vector<Event> FakeWorker::on_message(const protocol::Message& message, Milliseconds now) {
  if (const auto* assigned = std::get_if<protocol::Assign>(&message)) {
    if (assigned->incarnation == info.incarnation) assign = *assigned;
  }
  if (const auto* stored = std::get_if<protocol::Forget>(&message)) {
    const auto held = held_.find(stored->task);
    if (held == held_.end()) {
      std::erase_if(kept_, [&](const auto& kept) { return kept.second.made_by == stored->task; });
    } else {
      for (const auto& [ref, data] : held->second.outputs) {
        kept_[{stored->task.job, ref.tensor}] = {stored->task, data};
      }
      held_.erase(held);
    }
  }
  if (std::holds_alternative<protocol::SayHello>(message)) return hello();
  const auto* assignment = std::get_if<protocol::TaskAssignment>(&message);
  if (assignment == nullptr) return {};
  if (goes_on) next_.insert(next_.end(), assignment->steps.begin() + 1, assignment->steps.end());
  const Step* run = &assignment->steps.front();
  Held& held = held_[run->task];
  if (held.epoch < run->epoch) held.epoch = run->epoch;
  if (!held.run || held.run->inputs != run->inputs) held.outputs.clear();
  held.run = *run;
  held.touched = now;
  if (!held.outputs.empty()) return results(run->task, held);
  const auto is_lacking = [&](const protocol::TensorRef& input) {
    return std::ranges::count(run->shared, input.tensor) > 0 &&
           input_of(run->task, held, input) == nullptr;
  };
  if (asks_for_shared && std::ranges::any_of(run->inputs, is_lacking))
    return {FromPeer{peer(), protocol::Lacking{run->task, run->epoch}}};
  return try_compute(run->task, held);
}

std::vector<Event> FakeWorker::on_input(const TaskKey& key, Epoch epoch, const std::string& tensor,
                                        const Blob& data, Milliseconds now) {
  Held& held = held_[key];
  if (held.epoch < epoch) held.epoch = epoch;
  held.received[tensor] = data;
  held.touched = now;
  std::vector<TaskKey> waiting;  // others may share it
  for (const auto& [other, task] : held_) {
    const bool shares = task.run && !task.run->shared.empty();
    const bool is_its = other == key || (other.job == key.job && shares);
    if (is_its && task.outputs.empty()) waiting.push_back(other);
  }
  std::vector<Event> events;
  for (const TaskKey& other : waiting) {
    for (auto& event : try_compute(other, held_.at(other))) events.push_back(std::move(event));
  }
  return events;
}

const Blob* FakeWorker::input_of(const TaskKey& key, const Held& held,
                                 const protocol::TensorRef& wanted) const {
  const auto is_it = [&](const auto& entry) {
    return entry.first == wanted.tensor && digest_of(entry.second.bytes()) == wanted.digest;
  };
  const auto own = std::find_if(held.received.begin(), held.received.end(), is_it);
  if (own != held.received.end()) return &own->second;
  const auto& shared = held.run->shared;
  if (std::find(shared.begin(), shared.end(), wanted.tensor) == shared.end()) return nullptr;
  const auto kept = kept_.find({key.job, wanted.tensor});
  if (kept != kept_.end() && digest_of(kept->second.data.bytes()) == wanted.digest)
    return &kept->second.data;
  for (const auto& [other, sibling] : held_) {
    if (other.job != key.job) continue;
    const auto found = std::find_if(sibling.received.begin(), sibling.received.end(), is_it);
    if (found != sibling.received.end()) return &found->second;
  }
  return nullptr;
}

std::vector<Event> FakeWorker::heartbeat(Milliseconds now) {
  protocol::Heartbeat beat;
  beat.incarnation = info.incarnation;
  std::vector<Event> events;
  std::erase_if(held_, [&](const auto& item) {
    return item.second.outputs.empty() && now - item.second.touched > input_timeout;
  });
  for (auto& [key, held] : held_) {
    beat.tasks.push_back(key);
    if (held.outputs.empty() || now - held.touched < Milliseconds(3000)) continue;
    held.touched = now;
    for (auto& event : results(key, held)) events.push_back(std::move(event));
  }
  if (assign) {
    for (const auto& part : assign->partitions) {
      beat.loaded.emplace_back(part.plan.text + "/" + part.partition.text);
    }
  }
  events.emplace_back(FromPeer{peer(), beat});
  return events;
}

std::vector<Event> FakeWorker::try_compute(const TaskKey& key, Held& held) {
  if (!held.run) return {};
  std::map<std::string, Blob> inputs;
  for (const auto& wanted : held.run->inputs) {
    const Blob* input = input_of(key, held, wanted);
    if (input == nullptr) return {};
    inputs[wanted.tensor] = *input;
  }
  if (fail_with) {
    protocol::TaskFailure failed = *fail_with;
    failed.task = key;
    failed.epoch = held.epoch;
    held_.erase(key);
    return {FromPeer{peer(), failed}};
  }
  ++computed[key];
  std::map<std::string, Blob> outputs;
  for (const PartitionName& stage : protocol::stages_of(key.partition)) {
    inputs.merge(outputs);
    const partition::Partition task = partition::as_task(*plan_->find(stage), /*reuses=*/false);
    outputs = compute(partition::uses_regions(task) ? region_task(task, *held.run) : task, inputs);
  }
  if (partition::has_regions(*plan_) && inputs.contains(partition::kImageTensor)) {
    kept_[{key.job, partition::kImageTensor}] = {{}, inputs.at(partition::kImageTensor)};
  }
  for (auto& [name, right] : outputs) {
    const Blob data = lie ? lie(right) : right;
    Digest digest = digest_of((forges_digests ? right : data).bytes());
    if (lie_about_digests) digest.low ^= 1;
    held.outputs.emplace_back(protocol::TensorRef{name, data.size(), digest}, data);
  }
  std::vector<Event> events = results(key, held);
  for (Event& event : go_on(key.job)) events.push_back(std::move(event));
  return events;
}

std::vector<Event> FakeWorker::go_on(const JobId& job) {
  std::map<std::string, std::pair<protocol::TensorRef, Blob>> made;
  for (const auto& [key, held] : held_) {
    if (key.job != job) continue;
    for (const auto& output : held.outputs) made.emplace(output.first.tensor, output);
  }
  for (const Step& next : next_) {
    if (next.task.job != job) continue;
    for (const auto& [name, data] : next.enclosed)
      made[name] = {{name, data.size(), digest_of(data.bytes())}, data};
  }
  const auto is_ready = [&](const auto& next) {
    return next.task.job == job && std::all_of(next.shared.begin(), next.shared.end(),
                                               [&](auto& input) { return made.contains(input); });
  };
  const auto ready = std::find_if(next_.begin(), next_.end(), is_ready);
  if (ready == next_.end()) return {};
  const auto next = *ready;
  next_.erase(ready);
  Held& held = held_[next.task];
  held.epoch = next.epoch;
  held.run = Step{next.task, next.epoch, {}, next.digests_only, {}, next.kept};
  for (const std::string& input : next.shared) {
    held.run->inputs.push_back(made.at(input).first);
    held.received[input] = made.at(input).second;
  }
  std::vector<Event> events = try_compute(next.task, held);
  for (Event& event : go_on(job)) events.push_back(std::move(event));
  return events;
}

std::vector<Event> FakeWorker::results(const TaskKey& key, const Held& held) {
  if (mute) return {};
  std::vector<Event> events;
  const Digest made_of = held.run ? protocol::digest_of_inputs(held.run->inputs) : Digest{};
  protocol::TaskDone done{key, held.epoch, {}, compute_us, 0, made_of};
  for (const auto& [ref, data] : held.outputs) {
    done.outputs.push_back(ref);
    if (held.run && held.run->wants_secure_digests && !withholds_secure_digests)
      done.secure_digests.push_back(seal::secure_digest_of(data.bytes()));
    if (held.run && (held.run->digests_only || std::ranges::count(held.run->kept, ref.tensor) > 0))
      continue;
    const Blob sent = send_instead ? send_instead(data) : data;
    const std::uint64_t stream = ++last_stream_;
    events.emplace_back(TensorComing{peer(), stream, key, held.epoch, ref.tensor, sent.size()});
    const Digest digest = forges_digests ? ref.digest : digest_of(sent.bytes());
    events.emplace_back(
        TensorArrived{peer(), {key, held.epoch, ref.tensor, sent, digest, stream, sent.size()}});
  }
  events.emplace_back(FromPeer{peer(), done});
  return events;
}

}  // namespace hyps::hub

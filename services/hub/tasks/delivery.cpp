#include "services/hub/tasks/delivery.hpp"

#include <algorithm>

#include "services/hub/scheduler/assignment.hpp"
#include "services/hub/scheduler/objections.hpp"
#include "services/hub/scheduler/ranking.hpp"

namespace hyps::hub {

namespace {

using Step = protocol::TaskAssignment::Step;

// A worker drops an input after 5 s without its assignment.
constexpr Milliseconds kRelayLifetime{2000};

bool is_in_progress(const Task& task) {
  return task.is(Task::State::dispatched) || task.is(Task::State::storing);
}

// Whether the reader's other inputs are stored, on their way, or being produced by sibling slices
// or tiles of the task that produces `tensor`.
bool lacks_nothing_else(const State& s, const Task& reader, const std::string& tensor) {
  const Job& job = reader.job();
  const auto& producers = reader.plan().producer;
  const auto is_made_beside = [&](const std::string& other) {
    if (!producers.contains(other)) return false;
    const Task& sibling = job.task(producers.at(other));
    return partition::is_sibling(sibling.partition().kind) && is_in_progress(sibling) &&
           sibling.partition().nodes == job.task(producers.at(tensor)).partition().nodes;
  };
  return std::ranges::all_of(reader.partition().inputs, [&](const auto& input) {
    return input.name == tensor || job.tensors().contains(input.name) ||
           s.tensors.find_relay(reader.key(), input.name) != nullptr || is_made_beside(input.name);
  });
}

bool has_receiver(const State& s, const Relay& relay) {
  const Worker* worker = s.workers.find(relay.to);
  if (worker == nullptr || !worker->online || !worker->assigned ||
      worker->info.incarnation != relay.incarnation || s.workers.is_quarantined(relay.to)) {
    return false;
  }
  const Task* reader = s.jobs.find_task(relay.task);
  if (reader == nullptr || !reader->is_waiting()) return false;
  const protocol::Route* route = reader->route_to(relay.to);
  return route != nullptr && route->epoch == relay.epoch;
}

bool is_stored(const State& s, const Relay& relay) {
  const Tensor* stored = s.tensors.find(relay.from.job, relay.tensor);
  return relay.arrived && stored != nullptr && stored->ref.digest == relay.digest;
}

bool has_sender(const State& s, const Relay& relay) {
  const Task* producer = s.jobs.find_task(relay.from);
  if (producer == nullptr || !producer->job().is(JobState::running)) return false;
  if (producer->is(Task::State::stored)) return is_stored(s, relay);
  const Attempt* attempt = producer->with(relay.sender);
  return attempt != nullptr && attempt->epoch == relay.from_epoch &&
         !s.workers.is_quarantined(relay.sender);
}

// The worker that would get the task if its inputs were stored, or nullptr if that is not clear.
const protocol::Route* predict_route(const State& s, const Task& task) {
  if (const Relay* other = s.tensors.find_relay(task.key())) {
    return has_receiver(s, *other) ? task.route_to(other->to) : nullptr;
  }
  const protocol::Route* route = choose_route(s, task);
  return route != nullptr && owed_votes(s, task, route->worker).empty() ? route : nullptr;
}

}  // namespace

void Delivery::assign(Task& task, Attempt& attempt, const protocol::Route& route) {
  std::vector<Step> followers;
  for (AssignedTask& assigned : plan_assignment(s_, task, route)) {
    Task& next = task.job().task(assigned.index);
    if (&next == &task) {
      attempt.kept = std::move(assigned.kept);
      continue;
    }
    Step step{next.key(), assigned.epoch, {}, assigned.digests_only};
    for (const auto& input : next.partition().inputs) {
      step.shared.push_back(input.name);
      if (const Blob* data = find_enclosable(task.job(), input))
        step.enclosed.push_back({input.name, *data});
    }
    step.kept.assign(assigned.kept.begin(), assigned.kept.end());
    followers.push_back(std::move(step));
    next.become_chained(
        {.worker = route.worker, .epoch = assigned.epoch, .kept = std::move(assigned.kept)});
  }
  send(task, attempt, Inputs::missing, /*digests_only=*/false, std::move(followers));
}

void Delivery::send(const Task& task, Attempt& attempt, Inputs inputs, bool digests_only,
                    std::vector<Step> followers) {
  Step step{task.key(), attempt.epoch, task.inputs(), digests_only};
  step.kept.assign(attempt.kept.begin(), attempt.kept.end());
  step.wants_secure_digests = digests_only && attempt.gives_secure_digests;
  step.is_stored = task.job().is_durable();
  const auto relayed =
      inputs == Inputs::missing ? take_relays(task, attempt) : std::set<std::string>();
  if (inputs != Inputs::none) attempt.shares = false;
  std::vector<const Tensor*> to_send;
  for (const protocol::TensorRef& input : step.inputs) {
    const Tensor& tensor = task.job().tensors().at(input.tensor);
    // A late replica is not an attempt of the task.
    if (task.with(attempt.worker) == &attempt && !attempt.done) {
      tensors_.add_reader(task.key(), input.tensor, attempt.worker);
    }
    if (relayed.contains(input.tensor)) continue;
    if (tensor.location == Tensor::Location::worker) {
      step.shared.push_back(input.tensor);
    } else if (inputs == Inputs::missing &&
               is_on_worker(s_, task, tensor, s_.workers.at(attempt.worker))) {
      step.shared.push_back(input.tensor);
      attempt.shares = true;
    } else if (inputs != Inputs::none) {
      to_send.push_back(&tensor);
    }
  }
  attempt.request(protocol::digest_of_inputs(step.inputs), s_.now.steady);
  followers.insert(followers.begin(), std::move(step));
  io_.send_worker(attempt.worker, protocol::TaskAssignment{std::move(followers)});
  for (const Tensor* tensor : to_send) {
    io_.emit(SendCheckpoint{attempt.worker, task.key(), attempt.epoch, tensor->ref,
                            tensors_.data(task.key().job, tensor->ref.tensor)});
  }
}

void Delivery::on_computed(const Task& task, const WorkerId& worker) {
  // Workers keep the image of a job with regions for a while.
  tensors_.remove_reader(task.key(), worker,
                         task.plan().policy.keeps_image ? partition::kImageTensor : "");
}

void Delivery::on_lacking(const WorkerId& worker, const protocol::Lacking& lacking) {
  Task* task = jobs_.find_task(lacking.task);
  Attempt* attempt = task == nullptr ? nullptr : task->running_on(worker);
  if (attempt == nullptr || attempt->epoch != lacking.epoch) return;
  // Lacking does not name the input. If all others have been sent, the missing one is resident.
  if (attempt->shares) return send(*task, *attempt, Inputs::all);
  if (task->job().is(JobState::running) && task->job().has_resident(task->partition().inputs)) {
    migration_.restart(task->job(), "a feature map that only one worker held is lost");
  }
}

void Delivery::on_input_sent(const InputSent& input) {
  plans_.note_traffic(input.task, input.tensor, Way::input,
                      {input.worker, input.bytes, input.wire_bytes});
  Task* task = jobs_.find_task(input.task);
  Attempt* attempt = task == nullptr ? nullptr : task->with(input.worker);
  if (attempt == nullptr) attempt = ballots_.find_replica(input.task, input.worker);
  if (attempt != nullptr && input.at >= attempt->given) attempt->sent = input.at;
}

// ---- Cut-through forwarding ---------------------------------------------------------------------

template <typename Predicate>
void Delivery::abort_relays_if(Predicate matches) {
  tensors_.remove_relays_if([&](std::uint64_t id, const Relay& relay) {
    if (!matches(relay)) return false;
    if (!relay.stays) io_.emit(StopRelay{id});
    due_.schedule = true;  // A credit is free.
    return true;
  });
}

void Delivery::on_stream_began(const TensorComing& event) {
  const WorkerId sender(event.peer.id);
  const auto is_same_stream = [&](const Relay& relay) {
    return relay.sender == sender && relay.stream == event.stream;
  };
  const auto is_same_tensor = [&](const Relay& relay) {
    return relay.sender == sender && relay.from == event.task && relay.tensor == event.tensor;
  };
  for (const auto& [id, relay] : tensors_.relays()) {
    if (is_same_stream(relay) && is_same_tensor(relay) && relay.from_epoch == event.epoch &&
        relay.bytes == event.bytes) {
      return;
    }
  }
  // The tensor is being sent again, or the stream's number has been reused.
  abort_relays_if(
      [&](const Relay& relay) { return is_same_tensor(relay) || is_same_stream(relay); });
  Task* task = jobs_.find_task(event.task);
  const Attempt* attempt = task == nullptr ? nullptr : task->running_on(sender);
  if (attempt == nullptr || attempt->epoch != event.epoch || task->is_replicated() ||
      !task->job().is(JobState::running) || !has_tensor(task->partition().outputs, event.tensor) ||
      !io_.is_connected() || s_.workers.is_quarantined(sender) ||
      ballots_.has_unconfirmed(event.task.job)) {
    return;
  }
  for (const Task& reader : task->job().tasks()) {
    if (reader.is_waiting() && reader.is_needed() && reader.is_due(s_.now.steady) &&
        !reader.is_replicated() && has_tensor(reader.partition().inputs, event.tensor) &&
        tensors_.find_relay(reader.key(), event.tensor) == nullptr &&
        lacks_nothing_else(s_, reader, event.tensor)) {
      relay(event, reader);
    }
  }
}

void Delivery::relay(const TensorComing& event, const Task& reader) {
  const protocol::Route* route = predict_route(s_, reader);
  if (route == nullptr) return;
  // Tasks on one worker share a large input.
  for (const auto& [id, other] : tensors_.relays()) {
    if (other.to == route->worker && other.from == event.task && other.tensor == event.tensor &&
        event.bytes > static_cast<std::uint64_t>(s_.config.share_inputs_above)) {
      return;
    }
  }
  const WorkerId sender(event.peer.id);
  const Worker& receiver = s_.workers.at(route->worker);
  const bool stays = route->worker == sender && keeps_output(s_, event.bytes);
  const auto limit = static_cast<std::uint64_t>(s_.config.max_relay_bytes);
  if (!stays && (event.bytes > limit || tensors_.relay_bytes() > limit - event.bytes)) return;
  const std::uint64_t id = tensors_.add_relay(
      {sender, event.stream, event.task, event.epoch, event.tensor, event.bytes, route->worker,
       receiver.info.incarnation, reader.key(), route->epoch, stays});
  if (stays) return;
  io_.emit(StartRelay{id, event.peer, event.stream, route->worker, reader.key(), route->epoch,
                      event.tensor});
}

// Ends all relays for the task, and returns the inputs that they have brought to this attempt.
std::set<std::string> Delivery::take_relays(const Task& task, const Attempt& attempt) {
  std::set<std::string> delivered;
  tensors_.remove_relays_if([&](std::uint64_t id, const Relay& relay) {
    if (relay.task != task.key()) return false;
    if (relay.stays) return true;
    if (relay.to == attempt.worker && relay.epoch == attempt.epoch && is_stored(s_, relay)) {
      delivered.insert(relay.tensor);
    } else {
      io_.emit(StopRelay{id});
    }
    return true;
  });
  return delivered;
}

void Delivery::on_stream_ended(const WorkerId& sender, const bus::Arrival& arrival) {
  abort_relays_if([&](const Relay& relay) {
    const bool is_as_announced = relay.from == arrival.task && relay.from_epoch == arrival.epoch &&
                                 relay.tensor == arrival.tensor &&
                                 relay.bytes == arrival.data.size();
    return relay.sender == sender && relay.stream == arrival.stream && !is_as_announced;
  });
  tensors_.mark_arrived(sender, arrival, s_.now.steady);
}

void Delivery::on_relay_ended(const RelayEnded& event) {
  tensors_.release_relay_bytes(event.id);
  const auto is_it = [&](std::uint64_t id, const Relay&) { return id == event.id; };
  if (!event.whole && tensors_.remove_relays_if(is_it)) due_.schedule = true;
}

void Delivery::forget_relays() {
  if (!tensors_.relays().empty()) due_.schedule = true;
  tensors_.clear_relays();
}

void Delivery::abort_relays_from(const protocol::TaskKey& task) {
  abort_relays_if([&](const Relay& relay) { return relay.from == task && !relay.arrived; });
}

void Delivery::abort_relays_to(const WorkerId& worker) {
  abort_relays_if([&](const Relay& relay) { return relay.to == worker; });
}

void Delivery::abort_stale_relays() {
  abort_relays_if([&](const Relay& relay) {
    const bool is_late = relay.arrived && s_.now.steady - *relay.arrived > kRelayLifetime;
    return is_late || !has_sender(s_, relay) || !has_receiver(s_, relay);
  });
}

}  // namespace hyps::hub

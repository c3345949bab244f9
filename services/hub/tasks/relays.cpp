#include "services/hub/tasks/relays.hpp"

#include <algorithm>

#include "services/hub/scheduler/owed_votes.hpp"
#include "services/hub/scheduler/ranking.hpp"
#include "services/hub/scheduler/shared_inputs.hpp"

namespace hyps::hub {

namespace {

// What has arrived whole should be stored, and its Run sent, by then: later the worker may have
// dropped it (services/worker: 5 s).
constexpr Milliseconds kKept{2000};

template <typename Predicate>
void break_off(State& s, Predicate is_vain) {
  s.relays.remove_if([&](std::uint64_t id, const Relay& relay) {
    if (!is_vain(relay)) return false;
    if (!relay.stays) s.io.emit(StopRelay{id});
    s.due.schedule = true;  // a credit is free
    return true;
  });
}

const Relay* relay_for(const State& s, const protocol::TaskKey& key, const std::string& tensor) {
  for (const auto& [id, relay] : s.relays) {
    if (relay.task == key && (tensor.empty() || relay.tensor == tensor)) return &relay;
  }
  return nullptr;
}

// A slice or tile beside the one that makes `tensor`, which is being computed or stored.
bool is_made_beside(const Job& job, const PlanState& plan, const std::string& tensor,
                    const std::string& other) {
  const std::size_t maker = plan.producer.at(tensor);
  const auto found = plan.producer.find(other);
  if (found == plan.producer.end()) return false;
  const auto& partition = plan.plan.partitions[found->second];
  const Task::State state = job.tasks[found->second].state();
  return partition::is_sibling(partition.kind) &&
         partition.nodes == plan.plan.partitions[maker].nodes &&
         (state == Task::State::dispatched || state == Task::State::storing);
}

// Its other inputs are there, on their way to the same worker, or made at the same time: it will
// not wait for long.
bool lacks_nothing_else(const State& s, const Job& job, const PlanState& plan,
                        const partition::Partition& partition, const std::string& tensor) {
  const protocol::TaskKey key = key_of(job, partition);
  return std::all_of(partition.inputs.begin(), partition.inputs.end(), [&](const auto& input) {
    return input.name == tensor || job.stored.contains(input.name) ||
           relay_for(s, key, input.name) != nullptr ||
           is_made_beside(job, plan, tensor, input.name);
  });
}

bool is_good_at_taker(const State& s, const Relay& relay) {
  const Worker* worker = s.workers.find(relay.to);
  if (worker == nullptr || !worker->online || !worker->assigned ||
      worker->info.incarnation != relay.incarnation || s.workers.is_quarantined(relay.to)) {
    return false;
  }
  const auto at = s.jobs.find_task(relay.task);
  if (!at || !at->task().is(Task::State::idle)) return false;
  const auto* route = route_to(*s.plans.find(relay.task.plan), relay.task.partition, relay.to);
  return route != nullptr && route->epoch == relay.epoch;
}

// For another task, which this one can share it with (shared_inputs.hpp).
bool is_relayed_to(const State& s, const TensorComing& event, const WorkerId& worker) {
  const bool is_large = event.bytes > static_cast<std::uint64_t>(s.config.share_inputs_above);
  return is_large && std::any_of(s.relays.begin(), s.relays.end(), [&](const auto& entry) {
           const Relay& relay = entry.second;
           return relay.to == worker && relay.from == event.task && relay.tensor == event.tensor;
         });
}

// Who would be given the task if its inputs were stored; nullptr: nobody, or that is not so clear.
const protocol::Route* next_route(const State& s, const Job& job, const PlanState& plan,
                                  std::size_t index) {
  const auto& partition = plan.plan.partitions[index];
  if (const Relay* other = relay_for(s, key_of(job, partition), {})) {
    return is_good_at_taker(s, *other) ? route_to(plan, partition.name, other->to) : nullptr;
  }
  const protocol::Route* route = choose_route(s, plan, job, index);
  const bool owes_vote =
      route != nullptr &&
      owed_votes_on_inputs(s, job.summary.id, plan, partition, route->worker) != OwedVotes::none;
  return owes_vote ? nullptr : route;
}

bool has_memory_for(const State& s, std::uint64_t bytes) {
  const auto most = static_cast<std::uint64_t>(s.config.max_relay_bytes);
  return bytes <= most && s.relays.held_bytes() <= most - bytes;
}

void relay_to(State& s, const TensorComing& event, Job& job, const PlanState& plan,
              std::size_t consumer) {
  const auto& partition = plan.plan.partitions[consumer];
  const Task& task = job.tasks[consumer];
  const bool will_be_given = task.is(Task::State::idle) && task.is_due(s.now.steady) &&
                             !partition.replication.votes() &&
                             !s.ballots.has_unconfirmed(job.summary.id);
  if (!will_be_given || !lacks_nothing_else(s, job, plan, partition, event.tensor)) return;
  const protocol::Route* route = next_route(s, job, plan, consumer);
  if (route == nullptr || is_relayed_to(s, event, route->worker)) return;
  const WorkerId sender(event.peer.id);
  const Worker& taker = *s.workers.find(route->worker);
  const bool stays = route->worker == sender && keeps_result(s, taker, event.bytes);
  if (!stays && !has_memory_for(s, event.bytes)) return;
  const protocol::TaskKey key = key_of(job, partition);
  const std::uint64_t id = s.relays.add({sender,
                                         event.stream,
                                         event.task,
                                         event.epoch,
                                         event.tensor,
                                         event.bytes,
                                         route->worker,
                                         taker.info.incarnation,
                                         key,
                                         route->epoch,
                                         {},
                                         {},
                                         stays});
  if (stays) return;
  s.io.emit(
      StartRelay{id, event.peer, event.stream, route->worker, key, route->epoch, event.tensor});
}

// It is still being sent, stored, or just was, and is what is relayed.
bool is_good_at_sender(const State& s, const Relay& relay) {
  const auto at = s.jobs.find_task(relay.from);
  if (!at || !at->is_running()) return false;
  const Task& task = at->task();
  if (task.is(Task::State::stored)) {
    const auto stored = at->job->stored.find(relay.tensor);
    return relay.arrived && stored != at->job->stored.end() &&
           stored->second.digest == relay.digest;
  }
  const bool going_on = task.is(Task::State::dispatched) || task.is(Task::State::storing);
  const Attempt* given = task.with(relay.sender);
  return going_on && given != nullptr && given->epoch == relay.from_epoch &&
         !s.workers.is_quarantined(relay.sender);
}

}  // namespace

void on_stream_began(State& s, const TensorComing& event) {
  const WorkerId sender(event.peer.id);
  const auto is_same = [&](const Relay& relay) {
    return relay.from == event.task && relay.from_epoch == event.epoch &&
           relay.tensor == event.tensor && relay.bytes == event.bytes;
  };
  const auto is_of_stream = [&](const Relay& relay) {
    return relay.sender == sender && relay.stream == event.stream;
  };
  const bool known = std::any_of(s.relays.begin(), s.relays.end(), [&](const auto& entry) {
    return is_of_stream(entry.second) && is_same(entry.second);
  });
  if (known) return;
  // It begins again, or the number stands for something else now.
  break_off(s, [&](const Relay& relay) {
    const bool again =
        relay.sender == sender && relay.from == event.task && relay.tensor == event.tensor;
    return again || is_of_stream(relay);
  });
  const auto at = s.jobs.find_task(event.task);
  if (!s.io.is_connected() || !at || s.workers.is_quarantined(sender)) return;
  Job& job = *at->job;
  const PlanState& plan = *s.plans.find(event.task.plan);
  const auto& partition = plan.plan.partitions[at->index];
  const Task& task = job.tasks[at->index];
  const Attempt* given = task.with(sender);
  const bool is_result = job.summary.state == JobState::running &&
                         task.is(Task::State::dispatched) && given != nullptr &&
                         given->epoch == event.epoch && has_tensor(partition.outputs, event.tensor);
  if (!is_result || partition.replication.votes()) return;
  for (std::size_t i = 0; i < job.tasks.size(); ++i) {
    const auto& consumer = plan.plan.partitions[i];
    if (!has_tensor(consumer.inputs, event.tensor)) continue;
    if (relay_for(s, key_of(job, consumer), event.tensor) != nullptr) continue;
    relay_to(s, event, job, plan, i);
  }
}

void on_relayed_arrival(State& s, const WorkerId& sender, const bus::Arrival& arrival) {
  break_off(s, [&](const Relay& relay) {
    const bool is_it = relay.from == arrival.task && relay.from_epoch == arrival.epoch &&
                       relay.tensor == arrival.tensor && relay.bytes == arrival.data.size();
    return relay.sender == sender && relay.stream == arrival.stream && !is_it;
  });
  s.relays.mark_arrived(sender, arrival, s.now.steady);
}

void on_relay_ended(State& s, const RelayEnded& event) {
  s.relays.release_memory(event.id);
  if (!event.whole && s.relays.remove(event.id)) s.due.schedule = true;
}

void forget_relays(State& s) {
  if (!s.relays.empty()) s.due.schedule = true;
  s.relays.clear();
}

void end_relays_of(State& s, const protocol::TaskKey& task) {
  break_off(s, [&](const Relay& relay) { return relay.from == task && !relay.arrived; });
}

void end_relays_to(State& s, const WorkerId& worker) {
  break_off(s, [&](const Relay& relay) { return relay.to == worker; });
}

void drop_vain_relays(State& s) {
  break_off(s, [&](const Relay& relay) {
    const bool is_late = relay.arrived && s.now.steady - *relay.arrived > kKept;
    return is_late || !is_good_at_sender(s, relay) || !is_good_at_taker(s, relay);
  });
}

std::set<std::string> use_relays(State& s, const Job& job, const protocol::TaskKey& key,
                                 const WorkerId& worker, Epoch epoch) {
  std::set<std::string> sent;
  s.relays.remove_if([&](std::uint64_t id, const Relay& relay) {
    if (relay.task != key) return false;
    if (relay.stays) return true;
    const auto stored = job.stored.find(relay.tensor);
    if (relay.to == worker && relay.epoch == epoch && relay.arrived && stored != job.stored.end() &&
        stored->second.digest == relay.digest) {
      sent.insert(relay.tensor);
    } else {
      s.io.emit(StopRelay{id});
    }
    return true;
  });
  return sent;
}

}  // namespace hyps::hub

#include "services/hub/workers/conditions.hpp"

#include <algorithm>
#include <cmath>

#include "services/hub/storage/keys.hpp"
#include "services/hub/storage/records.hpp"

namespace hyps::hub {

namespace {

void change(State& s, const Worker& worker, const protocol::Condition& now) {
  if (worker.condition == now) return;
  const protocol::Condition before = worker.condition.value_or(protocol::Condition());
  s.workers.set_condition(worker.info.id, now);
  s.due.snapshot = true;
  const bool same_link = now.sending_rate == before.sending_rate &&
                         now.arriving_rate == before.arriving_rate &&
                         now.round_trip_s == before.round_trip_s;
  if (same_link) return;
  // Should this be lost, the next feature maps tell again.
  s.io.put(condition_key(worker.info.id), encode_condition(now));
}

}  // namespace

void on_condition(State& s, const WorkerId& id, const protocol::Condition& told) {
  const Worker* worker = s.workers.find(id);
  const auto is_time = [](double value) { return std::isfinite(value) && value >= 0; };
  if (worker == nullptr || !is_time(told.round_trip_s) || !is_time(told.slowdown)) return;
  // A process that has just begun has seen nothing pass.
  protocol::Condition now = worker->condition.value_or(protocol::Condition());
  if (told.arriving_rate > 0) now.arriving_rate = told.arriving_rate;
  if (told.round_trip_s > 0) now.round_trip_s = told.round_trip_s;
  now.slowdown = std::max(1.0, told.slowdown);
  change(s, *worker, now);
}

void note_stream(State& s, const WorkerId& id, const bus::Arrival& arrival) {
  const Worker* worker = s.workers.find(id);
  if (worker == nullptr) return;
  s.workers.sending(id).came(arrival);
  protocol::Condition now = worker->condition.value_or(protocol::Condition());
  const std::uint64_t rate = worker->sending.bytes_per_second();
  if (rate > 0) now.sending_rate = rate;
  if (!(now == protocol::Condition())) change(s, *worker, now);
}

protocol::Condition condition_of(const State& s, const Worker& worker) {
  constexpr double kSame = 0.7;
  protocol::Condition known = worker.condition.value_or(protocol::Condition());
  const auto arriving = static_cast<double>(known.arriving_rate);
  const bool is_held_up = std::any_of(s.workers.begin(), s.workers.end(), [&](const auto& entry) {
    const Worker& other = entry.second;
    if (&other == &worker || !other.condition) return false;
    const auto sending = static_cast<double>(other.condition->sending_rate);
    return std::min(sending, arriving) > std::max(sending, arriving) * kSame;
  });
  if (is_held_up) known.arriving_rate = 0;
  return known;
}

protocol::Conditions conditions_of(const State& s) {
  protocol::Conditions conditions;
  for (const auto& [id, worker] : s.workers) {
    if (worker.condition) conditions.workers.push_back({id, condition_of(s, worker)});
  }
  return conditions;
}

}  // namespace hyps::hub

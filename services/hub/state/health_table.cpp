#include "services/hub/state/health_table.hpp"

#include <algorithm>

#include "services/hub/tuning.hpp"

namespace hyps::hub {

void HealthTable::set_state(Health& health, State state) {
  if ((health.state == State::avoided) != (state == State::avoided))
    due_.snapshot = due_.status = true;
  health.state = state;
  if (state != State::healthy) return;
  health.in_a_row = 0;
  health.pause = {};
}

void HealthTable::add(const WorkerId& worker, Failure failure) {
  Health& health = rows_[{worker, failure.model}];
  const Failure::Of of = failure.of;
  if (of == Failure::Of::task) health.failed_at[failure.partition] = now_.steady;
  if (health.state == State::avoided && (of != Failure::Of::memory || health.latest.of == of))
    return;
  health.latest = std::move(failure);
  if (health.state != State::on_trial && of == Failure::Of::task &&
      ++health.in_a_row < tuning::kMaxFailuresInARow)
    return set_state(health, State::failing);
  health.pause = std::clamp(health.pause * 2, tuning::kFirstAvoidance, tuning::kLongestAvoidance);
  health.trial_at =
      now_.steady + (of == Failure::Of::memory ? tuning::kWeightFaultMemory : health.pause);
  set_state(health, State::avoided);
  io_.log(
      Log::Level::warn, "worker.avoided",
      {{"worker", worker.text}, {"model", health.latest.model.text}, {"why", health.latest.why}});
}

void HealthTable::clear(const WorkerId& worker, const protocol::TaskKey& task,
                        const PlanTable& plans) {
  const PlanState* plan = rows_.empty() ? nullptr : plans.find(task.plan);
  Health* health = plan == nullptr ? nullptr : lookup(rows_, Key(worker, plan->model));
  if (health == nullptr) return;
  const PartitionKey partition{task.plan, protocol::main_stage_of(task.partition)};
  health->failed_at.erase(partition);
  // Faulty memory computes most tasks without an error.
  if (health->state == State::avoided && health->latest.of == Failure::Of::memory) return;
  if (health->latest.partition == partition || !plans.contains(health->latest.partition.first))
    set_state(*health, State::healthy);
}

void HealthTable::tick(const std::function<bool(const WorkerId&, const Failure&)>& is_over) {
  for (auto& [key, health] : rows_) {
    const bool has_ended = is_over(key.first, health.latest);
    if (has_ended) set_state(health, State::healthy);
    if (health.state == State::avoided && now_.steady >= health.trial_at)
      set_state(health, State::on_trial);
    std::erase_if(health.failed_at, [&](const auto& failure) {
      return has_ended || now_.steady - failure.second >= tuning::kFailureMemory;
    });
  }
  std::erase_if(rows_, [](const auto& row) {
    return row.second.state == State::healthy && row.second.failed_at.empty();
  });
}

std::optional<Milliseconds> HealthTable::failed_at(const Worker& worker, const PlanState& plan,
                                                   const PartitionName& task) const {
  const Health* health = rows_.empty() ? nullptr : lookup(rows_, Key(worker.info.id, plan.model));
  if (health == nullptr || health->latest.incarnation != worker.info.incarnation)
    return std::nullopt;
  const auto* at = lookup(health->failed_at, PartitionKey(plan.id, protocol::main_stage_of(task)));
  return at == nullptr ? std::nullopt : std::optional(*at);
}

std::map<HealthTable::Key, HealthTable::Failure> HealthTable::avoided() const {
  std::map<Key, Failure> found;
  for (const auto& [key, health] : rows_) {
    if (health.state == State::avoided) found.emplace(key, health.latest);
  }
  return found;
}

}  // namespace hyps::hub

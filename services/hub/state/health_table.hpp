// HealthTable: the workers that have failed at a model (workers/README.md, "Failing workers").
#pragma once

#include "services/hub/state/io.hpp"
#include "services/hub/state/worker.hpp"

namespace hyps::hub {

class HealthTable {
 public:
  struct Failure {
    enum class Of : std::uint8_t { task, loading, memory };
    ModelName model;
    PartitionKey partition;
    std::string why;
    std::uint64_t incarnation = 0;  // It identifies the worker's process.
    Of of = Of::task;
  };
  using Key = std::pair<WorkerId, ModelName>;

  HealthTable(const Now& now, Due& due, Io& io) : now_(now), due_(due), io_(io) {}

  void add(const WorkerId& worker, Failure failure);
  // The worker has computed the partition. That also ends its failures at the model's former plans.
  void clear(const WorkerId& worker, const protocol::TaskKey& task, const PlanTable& plans);
  // Forgets the failures for which `is_over` holds, and puts avoided workers on trial in time.
  void tick(const std::function<bool(const WorkerId&, const Failure&)>& is_over);

  // The time of the worker's latest failure at this task's partition, if that still counts.
  [[nodiscard]] std::optional<Milliseconds> failed_at(const Worker& worker, const PlanState& plan,
                                                      const PartitionName& task) const;
  [[nodiscard]] std::map<Key, Failure> avoided() const;

 private:
  enum class State : std::uint8_t { healthy, failing, avoided, on_trial };
  struct Health {
    State state = State::healthy;
    Failure latest;
    std::map<PartitionKey, Milliseconds> failed_at;
    int in_a_row = 0;
    Milliseconds pause{0};
    Milliseconds trial_at{0};
  };

  void set_state(Health& health, State state);

  const Now& now_;
  Due& due_;
  Io& io_;
  std::map<Key, Health> rows_;
};

}  // namespace hyps::hub

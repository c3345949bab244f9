// FailureTable: the workers that cannot run a model, and that managers therefore avoid for it
// (workers/README.md, "Failing workers").
#pragma once

#include "services/hub/state/io.hpp"
#include "services/hub/state/plan_table.hpp"

namespace hyps::hub {

class FailureTable {
 public:
  struct Failure {
    ModelName model;
    PartitionKey partition;
    std::string why;
    std::uint64_t incarnation = 0;  // It identifies the worker's process.
    bool is_of_loading = false;
  };
  using Key = std::pair<WorkerId, ModelName>;

  FailureTable(const Now& now, Due& due, Io& io) : now_(now), due_(due), io_(io) {}

  void add(const WorkerId& worker, Failure failure);
  // The worker has computed the partition. That also ends its failures at the model's former plans.
  void clear(const WorkerId& worker, const protocol::TaskKey& task, const PlanTable& plans);
  // Forgets the failures for which `is_over` holds, and lets workers be tried again in time.
  void tick(const std::function<bool(const WorkerId&, const Failure&)>& is_over);

  [[nodiscard]] std::map<Key, Failure> avoided() const;

 private:
  struct Entry {
    Failure latest;
    int in_a_row = 0;
    Milliseconds pause{0};
    std::optional<Milliseconds> avoided_until;
  };

  const Now& now_;
  Due& due_;
  Io& io_;
  std::map<Key, Entry> entries_;
};

}  // namespace hyps::hub

// Results that nobody waits for any more stay for a while: the next partition of their job may come
// here too, and then takes them from memory instead of from the hub. Pure.
#pragma once

#include <cstddef>
#include <map>
#include <vector>

#include "services/worker/task.hpp"

namespace hyps::worker {

class KeptResults {
 public:
  void keep(const protocol::TaskKey& key, const std::vector<Output>& outputs, Milliseconds now);
  void drop(const protocol::TaskKey& key);
  // Gives the task those of its shared inputs that this worker still holds.
  void give(const protocol::TaskKey& key, Task& task) const;
  // The oldest go until the others take no more than `most` bytes; and those of too long ago.
  void trim(std::size_t most, Milliseconds now);

  [[nodiscard]] std::size_t bytes() const;

 private:
  struct Kept {
    protocol::TaskKey key;
    std::map<std::string, Input> results;
    Milliseconds since{0};
  };
  std::vector<Kept> kept_;  // in the order in which they came
};

}  // namespace hyps::worker

// What devices hold of partitions, in bytes: the tiles of a group have their weights once on each
// device.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "common/plan/planning/planning.hpp"

namespace hyps::planning {

class Holdings {
 public:
  // `besides`: of other plans.
  explicit Holdings(std::map<WorkerId, std::int64_t> besides = {}) : bytes_(std::move(besides)) {}

  // REQUIRES: all partitions are of one plan, and remove() only undoes add().
  void add(const partition::Partition& part, const WorkerId& worker);
  void remove(const partition::Partition& part, const WorkerId& worker);

  [[nodiscard]] std::int64_t bytes(const WorkerId& worker) const;
  // What it would add there.
  [[nodiscard]] std::int64_t more(const partition::Partition& part, const WorkerId& worker) const;
  // What is left of the device's budget; below 0: its partitions take turns.
  [[nodiscard]] std::int64_t room(const Device& device) const {
    return device.memory_bytes - bytes(device.id);
  }
  [[nodiscard]] const std::map<WorkerId, std::int64_t>& all() const { return bytes_; }

 private:
  using Group = std::pair<WorkerId, std::int64_t>;  // its first node
  std::map<WorkerId, std::int64_t> bytes_;
  std::multiset<Group> tiles_;
};

}  // namespace hyps::planning

// Other processes that keep a device busy, as neighbours do.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "common/base/child_process.hpp"

namespace hyps::profile {

struct Pressure {
  int processes = 0;
  double busy = 0;        // part of the time that each computes, 0 to 1
  std::size_t bytes = 0;  // of memory that each walks through meanwhile
};

// What a probe is measured under: nothing for every other one, and from a fraction of one processor
// up to all of them, with little memory and with much, for the others.
Pressure pressure_for(std::uint64_t probe, int processors);

// They run until this goes, or its process.
class Neighbours {
 public:
  explicit Neighbours(const Pressure& pressure);

 private:
  std::vector<ChildProcess> processes_;
};

}  // namespace hyps::profile

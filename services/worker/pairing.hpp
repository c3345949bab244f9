// Decides by measurement whether two frames run through a network side by side, on half the cores
// each, or in turn, on all cores. It is pure.
#pragma once

#include <cstdint>

namespace hyps::worker {

class Pairing {
 public:
  [[nodiscard]] bool is_side_by_side() const;
  // A frame that overlapped another took this share of the worker's time.
  void note(std::uint64_t us);

 private:
  int frames_ = 0;  // Since the latest trials began.
  std::uint64_t in_turn_us_ = 0;
  std::uint64_t side_by_side_us_ = 0;
};

}  // namespace hyps::worker

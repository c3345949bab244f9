// The largest value of each window, on maps whose channels lie in blocks: a row of the result at a
// time, first down the window's rows, then along its columns. Pure.
#pragma once

#include <cstdint>

namespace hyps::engine {

struct MaxPool {
  struct Axis {
    std::int64_t length = 1;   // of the map
    std::int64_t results = 1;  // and of the result
    std::int64_t kernel = 1;
    std::int64_t stride = 1;
    std::int64_t pad_begin = 0;

    [[nodiscard]] std::int64_t begin(std::int64_t result) const {
      return result * stride - pad_begin;
    }
  };
  Axis rows;
  Axis columns;
  std::int64_t block = 1;  // channels
};

// Whether this processor's vectors divide the blocks, windows are not too wide and none lies
// outside the map.
bool fits(const MaxPool& pool);

// REQUIRES: fits. x: the map of one block's channels; y: the row of its result.
void compute_row(const MaxPool& pool, const float* x, std::int64_t row, float* y);

}  // namespace hyps::engine

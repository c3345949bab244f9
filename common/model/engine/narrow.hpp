// A convolution of few inputs: each row of the result by itself, so that threads can
// share it. Each value is the same sum in the same order, whatever is computed along with it. Pure.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "common/model/engine/ending.hpp"
#include "common/model/engine/map_view.hpp"

namespace hyps::engine {

struct NarrowConvolution {
  // What a pixel of the result reads: floats from where its window begins.
  std::vector<std::int64_t> reads;
  std::int64_t step = 1;  // floats from one pixel's window to the next one's
  MapView y;              // Its blocks have kBlock channels. A residual has the same layout.
  Ending ending;

#if defined(__aarch64__)
  static constexpr std::int64_t kBlock = 4;
#else
  static constexpr std::int64_t kBlock = 8;
#endif
  // Whether this processor's instructions are those that it is written for.
  static bool is_possible();

  // [output][read] as run() takes them.
  [[nodiscard]] std::vector<float> packed(std::span<const float> weights) const;

  // So many pixels, which follow each other in both maps.
  void run(const ConvMemory& memory, std::int64_t pixels) const;
};

}  // namespace hyps::engine

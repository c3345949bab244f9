// The operands of our own convolutions: direct, Winograd and narrow.
#pragma once

#include <cstdint>

namespace hyps::engine {

// The shape and strides of a blocked or channels-last feature map. Strides count elements.
struct MapView {
  std::int64_t images = 0;
  std::int64_t height = 0;
  std::int64_t width = 0;
  std::int64_t block = 0;   // This many channels are adjacent in memory.
  std::int64_t blocks = 0;  // The last block may end in padding channels.
  std::int64_t next_pixel = 0;
  std::int64_t next_block = 0;
  std::int64_t next_image = 0;
};

struct ConvMemory {
  const float* x = nullptr;
  const float* weights = nullptr;   // They are in the order that the kernel packed them in.
  const float* bias = nullptr;      // It is padded like the outputs of the weights.
  const float* residual = nullptr;  // The Winograd and narrow kernels add it, unless it is null.
  float* y = nullptr;
  float* scratch = nullptr;
};

}  // namespace hyps::engine

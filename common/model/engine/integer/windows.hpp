// Lays out each window of a convolution as a row of 8-bit levels, so that the convolution becomes a
// matrix product.
#pragma once

#include <cstdint>
#include <functional>

#include "common/model/engine/executor/pixel_op.hpp"
#include "common/model/engine/xnnpack/convolution.hpp"

namespace hyps::engine {

struct ByteRows {
  static constexpr std::int64_t kSlack = 16;  // Bytes that may be written beyond the last row.

  std::byte* data = nullptr;
  std::int64_t stride = 0;
  RowScale* scales = nullptr;
};

// The windows of a channels-last map, each in the order [tap][channel].
struct Windows {
  std::int64_t count = 0;
  std::int64_t depth = 0;
  BufferId source = 0;
  // Writes these windows from the first row of `to` on.
  std::function<void(const Addresses&, const cnn::Range& windows, const ByteRows& to)> write;
};

// Copies int8 levels as unsigned ones, and writes no scales. It needs the slack.
Windows level_windows(const ConvolutionForm& form, const PixelMap& x, int zero_point);
// Rounds each window of floats by its cnn::RowQuantiser. It needs no slack.
Windows rounded_windows(const ConvolutionForm& form, const PixelMap& x, bool is_signed);

}  // namespace hyps::engine

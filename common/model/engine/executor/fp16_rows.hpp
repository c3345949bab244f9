// Conversions and activations on rows of fp16 values. REQUIRES: on x86, the processor has F16C.
#pragma once

#include <cstdint>

namespace hyps::engine {

using Half = std::uint16_t;

// Strides count elements.
template <typename Element>
struct Rows {
  Element* data = nullptr;
  std::int64_t stride = 0;
};

struct RowsExtent {
  std::int64_t rows = 0;
  std::int64_t length = 0;
};

void convert(Rows<float> to, Rows<Half> from, RowsExtent extent);
// Rounds to the nearest value. Magnitudes from 65520 on become infinite.
void convert(Rows<Half> to, Rows<float> from, RowsExtent extent);

// Throws if a value has overflowed, because later functions, such as a sigmoid, would hide that.
void require_finite(Rows<Half> x, RowsExtent extent);

#if defined(__aarch64__)
// x * sigmoid(x), in place. The error is at most 0.0005 plus 0.3 % of the result.
// REQUIRES: the processor has fp16 arithmetic.
void swish_fp16(Rows<Half> x, RowsExtent extent);
#endif

}  // namespace hyps::engine

// Pooling: each pixel of the result goes over its window, all channels at a time.
#include <algorithm>
#include <array>

#include "common/engine/executor/maps.hpp"
#include "common/engine/executor/pieces.hpp"
#include "common/engine/xnnpack/kernels.hpp"

namespace hyps::engine {
namespace {

// Along one axis: which inputs of the window an output reads.
struct Axis {
  std::int64_t length = 1;
  std::int64_t kernel = 1;
  std::int64_t stride = 1;
  std::int64_t dilation = 1;
  std::int64_t pad_begin = 0;

  [[nodiscard]] std::int64_t start(std::int64_t output) const {
    return output * stride - pad_begin;
  }
};

struct PoolLoop {
  cnn::PoolKernel::Kind kind = cnn::PoolKernel::Kind::max;
  Axis rows;
  Axis columns;
  std::int64_t height = 1;  // of the result
  std::int64_t width = 1;
  std::int64_t channels = 1;
  std::int64_t x_stride = 1;  // floats from one pixel to the next
  std::int64_t y_stride = 1;
};

void take(bool is_max, const float* x, float* y, std::int64_t channels) {
  if (is_max) {
    for (std::int64_t c = 0; c < channels; ++c) y[c] = x[c] > y[c] ? x[c] : y[c];
  } else {
    for (std::int64_t c = 0; c < channels; ++c) y[c] += x[c];
  }
}

// One pixel: of output row i and column j, from the image at x.
void pool_pixel(const PoolLoop& loop, const float* x, float* y, std::int64_t i, std::int64_t j) {
  using Kind = cnn::PoolKernel::Kind;
  const auto& [kind, rows, columns, height, width, channels, x_stride, y_stride] = loop;
  std::int64_t count = 0;
  for (std::int64_t k = 0; k < rows.kernel; ++k) {
    const auto row = rows.start(i) + k * rows.dilation;
    if (row < 0 || row >= rows.length) continue;
    for (std::int64_t l = 0; l < columns.kernel; ++l) {
      const auto column = columns.start(j) + l * columns.dilation;
      if (column < 0 || column >= columns.length) continue;
      const auto* pixel = x + (row * columns.length + column) * x_stride;
      if (count++ == 0) {
        std::copy_n(pixel, channels, y);
      } else {
        take(kind == Kind::max, pixel, y, channels);
      }
    }
  }
  if (count == 0) std::fill_n(y, channels, 0.0F);
  if (kind == Kind::max) return;
  if (kind == Kind::average_with_pads) count = rows.kernel * columns.kernel;
  const auto divisor = static_cast<float>(std::max<std::int64_t>(count, 1));
  for (std::int64_t c = 0; c < channels; ++c) y[c] /= divisor;
}

Axis axis_of(const cnn::Window& window, std::size_t axis, std::int64_t length) {
  return {length, window.kernel[axis], window.strides[axis], window.dilations[axis],
          window.pads_begin[axis]};
}

}  // namespace

bool emit_last(Builder& builder, const Group& group, const cnn::PoolKernel& kernel) {
  const auto& x_shape = builder.shape(group.head.inputs[0]);
  const auto& y_shape = builder.shape(group.head.outputs[0]);
  const auto axes = kernel.window.kernel.size();
  if (axes > 2 || !builder.is_floats(group.head.outputs[0])) return false;
  const auto x = place_last(builder, group.head.inputs[0]);
  const auto y = define_last(builder, group.outputs().front());
  PoolLoop loop;
  loop.kind = kernel.kind;
  if (axes == 2) {
    loop.rows = axis_of(kernel.window, 0, x_shape[2]);
    loop.height = y_shape[2];
  }
  loop.columns = axis_of(kernel.window, axes - 1, x_shape.back());
  loop.width = y_shape.back();
  loop.channels = y_shape[1];
  loop.x_stride = pixels_of(x.desc)->stride;
  loop.y_stride = pixels_of(y.desc)->stride;

  const auto run = [=](const Addresses& addresses, const cnn::Range& range) {
    const auto* from = reinterpret_cast<const float*>(addresses[x.buffer] + x.offset);
    auto* to = reinterpret_cast<float*>(addresses[y.buffer] + y.offset);
    const auto image = loop.rows.length * loop.columns.length * loop.x_stride;
    for (auto pixel = range.begin; pixel < range.end; ++pixel) {
      const auto row = pixel / loop.width;
      pool_pixel(loop, from + row / loop.height * image, to + pixel * loop.y_stride,
                 row % loop.height, pixel % loop.width);
    }
  };
  constexpr double kTapCost = 8;  // in operations of a convolution
  const auto taps = loop.rows.kernel * loop.columns.kernel;
  const auto work = kTapCost * static_cast<double>(taps * cnn::element_count(y_shape));
  builder.add(
      std::make_unique<LoopStep>(split(y_shape[0] * loop.height * loop.width, 1, work), run),
      std::array{x.buffer, y.buffer}, "loop");
  return true;
}

}  // namespace hyps::engine

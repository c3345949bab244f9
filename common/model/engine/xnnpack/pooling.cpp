// Pooling: each pixel of the result goes over its window, all channels at a time.
#include <algorithm>
#include <array>
#include <type_traits>

#include "common/model/engine/executor/maps.hpp"
#include "common/model/engine/executor/pieces.hpp"
#include "common/model/engine/xnnpack/kernels.hpp"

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
  std::int64_t x_stride = 1;  // elements from one pixel to the next
  std::int64_t y_stride = 1;
};

template <typename Element>
void take(bool is_max, const Element* x, Element* y, std::int64_t channels) {
  if (is_max) {
    for (std::int64_t c = 0; c < channels; ++c) y[c] = x[c] > y[c] ? x[c] : y[c];
  } else if constexpr (std::is_floating_point_v<Element>) {
    for (std::int64_t c = 0; c < channels; ++c) y[c] += x[c];
  }
}

// One pixel: of output row i and column j, from the image at x.
template <typename Element>
void pool_pixel(const PoolLoop& loop, const Element* x, Element* y, std::int64_t i,
                std::int64_t j) {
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
  if constexpr (std::is_floating_point_v<Element>) {
    if (count == 0) std::fill_n(y, channels, 0.0F);
    if (kind == Kind::max) return;
    if (kind == Kind::average_with_pads) count = rows.kernel * columns.kernel;
    const auto divisor = static_cast<float>(std::max<std::int64_t>(count, 1));
    for (std::int64_t c = 0; c < channels; ++c) y[c] /= divisor;
  }
}

template <typename Element>
void pool_pixels(const PoolLoop& loop, const std::byte* x, std::byte* y, const cnn::Range& range) {
  const auto image = loop.rows.length * loop.columns.length * loop.x_stride;
  for (auto pixel = range.begin; pixel < range.end; ++pixel) {
    const auto row = pixel / loop.width;
    pool_pixel(loop, reinterpret_cast<const Element*>(x) + row / loop.height * image,
               reinterpret_cast<Element*>(y) + pixel * loop.y_stride, row % loop.height,
               pixel % loop.width);
  }
}

Axis axis_of(const cnn::Window& window, std::size_t axis, std::int64_t length) {
  return {length, window.kernel[axis], window.strides[axis], window.dilations[axis],
          window.pads_begin[axis]};
}

}  // namespace

bool emit_last(Builder& builder, const Group& group, const cnn::PoolKernel& kernel) {
  if (kernel.window.kernel.size() > 2 || !builder.is_floats(group.head.outputs[0])) return false;
  const auto x = place_last(builder, group.head.inputs[0]);
  const auto y = define_last(builder, group.outputs().front());
  add_pooling(builder, kernel, pixel_map(x), builder.shape(group.head.inputs[0]), pixel_map(y),
              builder.shape(group.head.outputs[0]));
  return true;
}

bool pools_levels(const cnn::PoolKernel& kernel, const cnn::Shape& x, const cnn::Shape& y) {
  const std::size_t axes = kernel.window.kernel.size();
  if (kernel.kind != cnn::PoolKernel::Kind::max || axes > 2) return false;
  for (std::size_t i = 0; i < axes; ++i) {  // No window may lie wholly in the padding.
    const Axis axis = axis_of(kernel.window, i, x[2 + i]);
    if (axis.dilation != 1 || axis.pad_begin >= axis.kernel ||
        axis.start(y[2 + i] - 1) >= axis.length)
      return false;
  }
  return true;
}

void add_pooling(Builder& builder, const cnn::PoolKernel& kernel, const PixelMap& x,
                 const cnn::Shape& x_shape, const PixelMap& y, const cnn::Shape& y_shape) {
  const auto axes = kernel.window.kernel.size();
  PoolLoop loop;
  loop.kind = kernel.kind;
  if (axes == 2) {
    loop.rows = axis_of(kernel.window, 0, x_shape[2]);
    loop.height = y_shape[2];
  }
  loop.columns = axis_of(kernel.window, axes - 1, x_shape.back());
  loop.width = y_shape.back();
  loop.channels = y_shape[1];
  loop.x_stride = x.stride;
  loop.y_stride = y.stride;

  const auto pool = y.element_bytes == 1 ? pool_pixels<std::int8_t> : pool_pixels<float>;
  const auto run = [=](const Addresses& addresses, const cnn::Range& range) {
    pool(loop, x.at(addresses, 0), y.at(addresses, 0), range);
  };
  constexpr double kTapCost = 8;  // in operations of a convolution
  const auto taps = loop.rows.kernel * loop.columns.kernel;
  const auto work = kTapCost * static_cast<double>(taps * cnn::element_count(y_shape));
  builder.add(
      std::make_unique<LoopStep>(split(y_shape[0] * loop.height * loop.width, 1, work), run),
      std::array{x.buffer, y.buffer}, "loop");
}

}  // namespace hyps::engine

#include "common/engine/onednn/narrow.hpp"

#include <algorithm>
#include <array>

#include "common/engine/executor/folded.hpp"
#include "common/engine/executor/pieces.hpp"
#include "common/engine/narrow.hpp"
#include "common/engine/native/kernels.hpp"
#include "common/engine/onednn/attributes.hpp"

namespace hyps::engine {
namespace {

constexpr std::int64_t kFewInputs = 4;  // an image's

bool is_blocked(const Desc& map) {
  const auto layout = layout_of(map);
  const std::pair<std::int64_t, std::int64_t> block{1, NarrowConvolution::kBlock};
  return layout.blocks.size() == 1 && layout.blocks[0] == block && is_dense(map);
}

bool is_narrow(const cnn::ConvKernel& kernel, const cnn::Shape& weights, const Desc& x,
               const Desc& y) {
  return NarrowConvolution::is_possible() && kernel.window.kernel.size() == 2 &&
         kernel.groups == 1 && weights[1] <= kFewInputs && is_plain(x) && is_blocked(y);
}

// A map as it is, or with its padding.
struct Source {
  Place place;
  std::int64_t image = 0;  // floats to the next
  std::int64_t row = 0;
  std::int64_t pixel = 0;
};

Source as_it_is(const Place& x) {
  const auto strides = layout_of(x.desc).strides;
  return {x, strides[0], strides[2], strides[3]};
}

// With as much beside the map as the windows of a result of that shape reach.
Source padded(Builder& builder, const Place& x, const cnn::Window& window, const cnn::Shape& y) {
  const auto shape = dims_of(x.desc);
  const auto extent = [&](std::size_t i) {
    const auto reach = (window.kernel[i] - 1) * window.dilations[i] + 1;
    return std::max((y[i + 2] - 1) * window.strides[i] + reach,
                    shape[i + 2] + window.pads_begin[i]);
  };
  const auto height = extent(0);
  const auto width = extent(1);
  if (height == shape[2] && width == shape[3]) return as_it_is(x);
  const auto planes = shape[0] * shape[1];
  const Place to{builder.scratch(static_cast<std::size_t>(planes * height * width) * sizeof(float)),
                 plain_desc({shape[0], shape[1], height, width})};
  const auto run = [=, above = window.pads_begin[0], left = window.pads_begin[1]](
                       const Addresses& addresses, const cnn::Range& rows) {
    const auto* from = reinterpret_cast<const float*>(addresses[x.buffer] + x.offset);
    auto* into = reinterpret_cast<float*>(addresses[to.buffer]);
    for (auto i = rows.begin; i < rows.end; ++i) {
      float* row = into + i * width;
      std::fill_n(row, width, 0.0F);
      const auto inside = i % height - above;
      if (inside < 0 || inside >= shape[2]) continue;
      std::copy_n(from + (i / height * shape[2] + inside) * shape[3], shape[3], row + left);
    }
  };
  constexpr double kValueCost = 8;  // in operations of a convolution
  const auto work = kValueCost * static_cast<double>(planes * height * width);
  builder.add(std::make_unique<LoopStep>(split(planes * height, 1, work), run),
              std::array{x.buffer, to.buffer}, "padding");
  return as_it_is(to);
}

std::vector<std::int64_t> reads_of(const Source& source, const cnn::Window& window,
                                   std::int64_t inputs) {
  const auto layout = layout_of(source.place.desc);
  std::vector<std::int64_t> reads;
  for (std::int64_t c = 0; c < inputs; ++c) {
    for (std::int64_t i = 0; i < window.kernel[0]; ++i) {
      for (std::int64_t j = 0; j < window.kernel[1]; ++j) {
        reads.push_back(c * layout.strides[1] + i * window.dilations[0] * source.row +
                        j * window.dilations[1] * source.pixel);
      }
    }
  }
  return reads;
}

}  // namespace

bool emit_narrow(Builder& builder, const Group& group, const cnn::ConvKernel& kernel, const Desc& x,
                 const Desc& y) {
  const auto& window = kernel.window;
  const auto& weights = builder.shape(group.head.inputs[1]);
  if (!is_narrow(kernel, weights, x, y)) return false;
  const auto map = builder.place_as(group.head.inputs[0], x);
  const auto absorbed = absorbed_of(group.post);
  std::optional<Place> residual;
  if (absorbed.adds) residual = builder.place_as(group.post[0].operand, y);
  const auto shape = dims_of(y);
  const auto source = padded(builder, map, window, shape);

  const auto to = builder.define(group.outputs().front(), y);
  const auto strides = layout_of(y).strides;
  NarrowConvolution form;
  form.reads = reads_of(source, window, weights[1]);
  form.step = window.strides[1] * source.pixel;
  form.blocks = weights[0] / NarrowConvolution::kBlock;
  form.pixel = strides[3];
  form.next_block = strides[1];
  form.ending = absorbed.ending;
  const cnn::Range outputs{0, weights[0]};
  const auto layout = plain_desc(weights);
  const auto packed = builder.packed_of(
      [&] { return form.packed(folded_weights(builder.graph(), group, outputs)); }, layout, layout);
  auto bias_values = folded_bias(builder.graph(), group, outputs);
  bias_values.resize(static_cast<std::size_t>(weights[0]));
  const auto bias = builder.constant(bias_values);

  const auto next_row = window.strides[0] * source.row;
  const auto height = shape[2];
  const auto width = shape[3];
  const auto run = [=](const Addresses& addresses, const cnn::Range& pixels) {
    const auto floats = [&](const Place& place) {
      return reinterpret_cast<float*>(addresses[place.buffer] + place.offset);
    };
    for (auto pixel = pixels.begin; pixel < pixels.end;) {
      const auto column = pixel % width;
      const auto row = pixel / width % height;
      const auto image = pixel / width / height;
      const auto result = image * strides[0] + row * strides[2] + column * strides[3];
      const auto count = std::min(width - column, pixels.end - pixel);
      form.run(
          {.x = floats(source.place) + image * source.image + row * next_row + column * form.step,
           .weights = reinterpret_cast<const float*>(addresses[packed]),
           .bias = reinterpret_cast<const float*>(addresses[bias]),
           .residual = residual ? floats(*residual) + result : nullptr,
           .y = floats(to) + result},
          count);
      pixel += count;
    }
  };
  std::vector<BufferId> used{source.place.buffer, to.buffer, packed, bias};
  if (residual) used.push_back(residual->buffer);
  const auto flops =
      2.0 * static_cast<double>(cnn::element_count(shape)) * static_cast<double>(form.reads.size());
  builder.add(std::make_unique<LoopStep>(split(shape[0] * height * width, 1, flops), run), used,
              "by rows");
  add_post_ops(builder, to, std::span(group.post).subspan(absorbed.count));
  return true;
}

}  // namespace hyps::engine

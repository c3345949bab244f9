#include "common/model/engine/xnnpack/depthwise.hpp"

#include <algorithm>
#include <array>

#include "common/model/engine/executor/folded.hpp"
#include "common/model/engine/executor/maps.hpp"
#include "common/model/engine/executor/pieces.hpp"
#include "common/model/engine/native/kernels.hpp"
#include "common/model/engine/vectors.hpp"

namespace hyps::engine {
namespace {

// The taps of one output pixel that lie inside the map. Steps are in floats.
struct InnerTaps {
  const float* x = nullptr;  // At the first tap, like the next.
  const float* weights = nullptr;
  std::int64_t rows = 0;
  std::int64_t columns = 0;
  std::int64_t x_row_step = 0;
  std::int64_t x_column_step = 0;
  std::int64_t weights_row_step = 0;
  std::int64_t channels = 0;
};

// Computes blocks of `count` vectors from `channel` on, and returns the first channel left over.
template <int lanes, int count>
HYPS_INLINE std::int64_t sum_taps(const InnerTaps& taps, const float* bias, std::int64_t channel,
                                  float* y) {
  constexpr std::int64_t kLanes = lanes;
  for (; channel + kLanes * count <= taps.channels; channel += kLanes * count) {
    VectorOf<lanes> sums[count];
#pragma GCC unroll 4
    for (int i = 0; i < count; ++i) sums[i] = load<lanes>(bias + channel + i * kLanes);
    for (std::int64_t row = 0; row < taps.rows; ++row) {
      const float* x = taps.x + row * taps.x_row_step + channel;
      const float* w = taps.weights + row * taps.weights_row_step + channel;
      for (auto left = taps.columns; left > 0;
           --left, x += taps.x_column_step, w += taps.channels) {
#pragma GCC unroll 4
        for (int i = 0; i < count; ++i) {
          sums[i] += load<lanes>(x + i * kLanes) * load<lanes>(w + i * kLanes);
        }
      }
    }
#pragma GCC unroll 4
    for (int i = 0; i < count; ++i) store<lanes>(y + channel + i * kLanes, sums[i]);
  }
  return channel;
}

cnn::Range taps_within(std::int64_t first, std::int64_t taps, std::int64_t dilation,
                       std::int64_t length) {
  const auto taps_before = [&](std::int64_t position) {
    return std::clamp<std::int64_t>((position - first + dilation - 1) / dilation, 0, taps);
  };
  return {taps_before(0), taps_before(length)};
}

// The weights are [tap][channel].
InnerTaps inner_taps(const ConvolutionForm& form, const float* x, const float* weights,
                     std::int64_t row, std::int64_t column) {
  const auto top = row * form.strides.height - form.pads_begin.height;
  const auto left = column * form.strides.width - form.pads_begin.width;
  const auto rows = taps_within(top, form.kernel.height, form.dilations.height, form.x.height);
  const auto columns = taps_within(left, form.kernel.width, form.dilations.width, form.x.width);
  if (rows.size() == 0 || columns.size() == 0) return {.channels = form.groups};
  const auto first = (top + rows.begin * form.dilations.height) * form.x.width + left +
                     columns.begin * form.dilations.width;
  return {x + first * form.x_stride,
          weights + (rows.begin * form.kernel.width + columns.begin) * form.groups,
          rows.size(),
          columns.size(),
          form.dilations.height * form.x.width * form.x_stride,
          form.dilations.width * form.x_stride,
          form.kernel.width * form.groups,
          form.groups};
}

std::vector<float> weights_by_tap(const cnn::Graph& graph, const Group& group,
                                  std::int64_t channels) {
  const auto by_channel = folded_weights(graph, group, {0, channels});
  const auto count = static_cast<std::size_t>(channels);
  const std::size_t taps = by_channel.size() / count;
  std::vector<float> by_tap(by_channel.size());
  for (std::size_t i = 0; i < by_tap.size(); ++i)
    by_tap[i] = by_channel[i % count * taps + i / count];
  return by_tap;
}

}  // namespace

bool emit_wide_depthwise(Builder& builder, const Group& group, const cnn::ConvKernel& kernel) {
  constexpr std::int64_t kMaxXnnpackTaps = 25;
  const auto& input = group.head.inputs[0];
  auto form = convolution_form(kernel, builder.shape(input), builder.shape(group.head.inputs[1]));
  const auto taps = form.kernel.height * form.kernel.width;
  if (form.inputs * form.outputs != 1 || form.groups == 1 || taps <= kMaxXnnpackTaps) return false;

  const cnn::Shape& shape = builder.shape(group.outputs().front());
  const Place x = place_last(builder, input);
  const Place y = define_last(builder, group.outputs().front());
  form.x_stride = pixels_of(x.desc)->stride;
  form.y_stride = pixels_of(y.desc)->stride;
  std::vector<float> biases = folded_bias(builder.graph(), group, {0, form.groups});
  biases.resize(static_cast<std::size_t>(form.groups));
  const BufferId bias = builder.constant(biases);
  const BufferId weights = builder.constant(weights_by_tap(builder.graph(), group, form.groups));
  const auto width = shape.back();
  const auto height = shape.size() == 4 ? shape[2] : 1;
  const auto run = [=](const Addresses& addresses, const cnn::Range& pixels) {
    const auto floats = [&](BufferId buffer, std::size_t offset = 0) {
      return reinterpret_cast<float*>(addresses[buffer] + offset);
    };
    const auto image = form.x.height * form.x.width * form.x_stride;
    vectorised([&]<int lanes>() {
      for (auto pixel = pixels.begin; pixel < pixels.end; ++pixel) {
        const auto row = pixel / width;
        const InnerTaps inner = inner_taps(form, floats(x.buffer, x.offset) + row / height * image,
                                           floats(weights), row % height, pixel % width);
        float* to = floats(y.buffer, y.offset) + pixel * form.y_stride;
        auto channel = sum_taps<lanes, 4>(inner, floats(bias), 0, to);
        channel = sum_taps<4, 2>(inner, floats(bias), channel, to);
        sum_taps<1, 1>(inner, floats(bias), channel, to);
      }
    });
  };
  constexpr double kTapCost = 6;  // In operations of a dense convolution.
  const auto work = kTapCost * static_cast<double>(taps * cnn::element_count(shape));
  builder.add(std::make_unique<LoopStep>(split(form.images * height * width, 1, work), run),
              std::array{x.buffer, y.buffer, weights, bias}, "depthwise");
  add_post_ops(builder, y, group.post);
  return true;
}

}  // namespace hyps::engine

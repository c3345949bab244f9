#include "common/model/engine/xnnpack/dilated.hpp"

#include <algorithm>

#include "common/model/engine/direct/emitter.hpp"
#include "common/model/engine/executor/copy.hpp"
#include "common/model/engine/executor/folded.hpp"
#include "common/model/engine/executor/maps.hpp"
#include "common/model/engine/native/kernels.hpp"
#include "common/model/engine/xnnpack/kernels.hpp"

namespace hyps::engine {
namespace {

// The output pixels at which a tap reads the map, and the offset to the input pixels that it reads.
struct Tap {
  std::int64_t index = 0;
  std::array<cnn::Range, 2> outputs;
  std::array<std::int64_t, 2> shift{};

  [[nodiscard]] std::int64_t pixels() const { return outputs[0].size() * outputs[1].size(); }
};

std::vector<Tap> taps_inside(const cnn::Window& window, const cnn::Shape& x, const cnn::Shape& y) {
  std::vector<Tap> taps;
  for (std::int64_t index = 0; index < window.kernel[0] * window.kernel[1]; ++index) {
    Tap tap{index, {}, {index / window.kernel[1], index % window.kernel[1]}};
    for (std::size_t i = 0; i < 2; ++i) {
      tap.shift[i] = tap.shift[i] * window.dilations[i] - window.pads_begin[i];
      tap.outputs[i] = {std::max<std::int64_t>(-tap.shift[i], 0),
                        std::min(y[i + 2], x[i + 2] - tap.shift[i])};
    }
    if (tap.outputs[0].size() > 0 && tap.outputs[1].size() > 0) taps.push_back(tap);
  }
  return taps;
}

// The tap's weights as [output][input].
std::vector<float> weights_of(const Builder& builder, const Group& group, const Tap& tap) {
  const cnn::Shape& shape = builder.shape(group.head.inputs[1]);
  std::vector<float> weights;
  for (std::int64_t output = 0; output < shape[0]; ++output) {
    const auto all = folded_weights(builder.graph(), group, {output, output + 1});
    for (auto i = tap.index; i < std::ssize(all); i += shape[2] * shape[3]) {
      weights.push_back(all[static_cast<std::size_t>(i)]);
    }
  }
  return weights;
}

void add_tap(Builder& builder, const Group& group, const Tap& tap, const Place& x, const Place& y) {
  const auto rectangle = [&](const Place& map) {
    const cnn::Shape shape = dims_of(map.desc);
    const Desc desc =
        channels_last({shape[0], shape[1], tap.outputs[0].size(), tap.outputs[1].size()});
    return Place{builder.scratch(desc.get_size()), desc};
  };
  Addressing from = addressing_of(x);
  Addressing to = addressing_of(y);
  for (std::size_t i = 0; i < 2; ++i) {
    from.advance(i + 2, tap.outputs[i].begin + tap.shift[i]);
    to.advance(i + 2, tap.outputs[i].begin);
  }
  const Place inputs = rectangle(x);
  const Place products = rectangle(y);
  add_copy(builder, dims_of(inputs.desc), addressing_of(inputs), from);
  builder.qualify_constants(std::to_string(tap.index));
  const auto weights = [&] { return weights_of(builder, group, tap); };
  if (!add_direct_pointwise(builder, inputs, products, weights)) {
    const Desc matrix = plain_desc({dims_of(y.desc)[1], dims_of(x.desc)[1]});
    add_pointwise(builder, inputs, products, builder.packed_of(weights, matrix, matrix), {});
  }
  add_sum(builder, dims_of(products.desc), to, addressing_of(products));
}

}  // namespace

bool emit_by_taps(Builder& builder, const Group& group, const cnn::ConvKernel& kernel) {
  // Each tap costs a copy and a sum, which only wide layers repay.
  constexpr std::int64_t kFewestChannels = 64;
  constexpr double kLargestShare = 0.7;
  const cnn::Window& window = kernel.window;
  const cnn::Shape ones{1, 1};
  const cnn::Shape& input = builder.shape(group.head.inputs[0]);
  const cnn::Shape& shape = builder.shape(group.outputs().front());
  if (kernel.groups != 1 || window.strides != ones || window.dilations == ones ||
      std::min(input[1], shape[1]) < kFewestChannels) {
    return false;
  }
  const std::vector<Tap> taps = taps_inside(window, input, shape);
  std::int64_t useful = 0;
  for (const Tap& tap : taps) useful += tap.pixels();
  const std::int64_t all = shape[2] * shape[3] * window.kernel[0] * window.kernel[1];
  if (static_cast<double>(useful) > kLargestShare * static_cast<double>(all)) return false;

  const Place x = place_last(builder, group.head.inputs[0]);
  const Place y = define_last(builder, group.outputs().front());
  std::vector<float> bias = folded_bias(builder.graph(), group, {0, shape[1]});
  bias.resize(static_cast<std::size_t>(shape[1]));
  add_copy(builder, shape, addressing_of(y), {builder.constant(bias), 0, {0, 1, 0, 0}});
  for (const Tap& tap : taps) add_tap(builder, group, tap, x, y);
  add_post_ops(builder, y, group.post);
  return true;
}

}  // namespace hyps::engine

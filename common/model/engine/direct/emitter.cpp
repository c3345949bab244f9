#include "common/model/engine/direct/emitter.hpp"

#include <algorithm>

#include "common/model/cnn/fp16.hpp"
#include "common/model/engine/direct/convolution.hpp"
#include "common/model/engine/executor/folded.hpp"
#include "common/model/engine/executor/maps.hpp"
#include "common/model/engine/executor/own_convolution.hpp"
#include "common/model/engine/native/kernels.hpp"
#include "common/model/engine/onednn/attributes.hpp"
#include "common/model/engine/vectors.hpp"

namespace hyps::engine {
namespace {

// A layer's weights are one constant, which a worker with little memory must hold whole.
constexpr std::int64_t kMostWeights = 1 << 20;
// With fewer, reading the weights takes longer than multiplying them.
constexpr std::int64_t kFewestPixels = 8;
constexpr std::size_t kCachedMapBytes = 4 << 20;

struct Layer {
  direct::Form form;
  std::int64_t outputs = 0;
  std::function<std::vector<float>()> weights;  // [output][input][tap]
  std::vector<float> bias;                      // Empty if there is none.
  std::span<const PostOp> post;
};

// A post-op: y = kernel(y) or kernel(y, operand). The operand has the layout of y.
struct Pass {
  LoopKernel kernel;
  Place operand;

  void run(float* result, const Addresses& addresses, const direct::Region& region) const {
    float* y = result + region.offset;
    kernel.body({.rows = region.rows,
                 .length = region.length,
                 .data = {y, y, address_of(operand, addresses) + region.offset},
                 .row_step = {region.next_row, region.next_row, region.next_row},
                 .step = {1, 1, 1}});
  }
};

std::optional<direct::Form> form_of(const cnn::Window& window, const Desc& x, const Desc& y) {
  const int block = widest_vector();
  const auto from = map_view(x, block);
  const auto to = map_view(y, block);
  if (!from || !to) return std::nullopt;
  // With AVX-512, oneDNN is slower only if the maps exceed the cache: each piece reads all inputs.
  const bool suits_avx512 = block == 16 && to->blocks % 4 == 0 && from->next_pixel == block &&
                            x.get_size() + y.get_size() > kCachedMapBytes;
  if (!direct::Convolution::is_preferred() && !suits_avx512) return std::nullopt;
  const std::int64_t weights =
      from->blocks * block * to->blocks * block * window.kernel[0] * window.kernel[1];
  if (weights == 0 || weights > kMostWeights || to->height * to->width < kFewestPixels) {
    return std::nullopt;
  }
  return direct::Form{window, *from, *to};
}

cnn::Window single_pixel() {
  cnn::Window window;
  window.kernel = window.strides = window.dilations = {1, 1};
  window.pads_begin = window.pads_end = {0, 0};
  return window;
}

bool keeps_zero(const PostOp& op) {
  if (op.kind == PostOp::Kind::add) return true;
  float value = 0;
  post_op_loop(op).body({.data = {&value, &value}, .step = {1, 1}});
  return value == 0;
}

void add_layer(Builder& builder, Layer layer, const Place& x, const Place& y) {
  std::vector<Pass> passes;
  std::vector<Place> addends;
  const Absorbed absorbed = absorbed_of({layer.post.begin(), layer.post.end()});
  if (absorbed.count == 1 && !absorbed.adds) {
    layer.form.ending = absorbed.ending;
    layer.post = layer.post.subspan(1);
  }
  for (const PostOp& op : layer.post) {
    const bool adds = op.kind == PostOp::Kind::add;
    passes.push_back({post_op_loop(op), adds ? builder.place_as(op.operand, y.desc) : y});
    if (adds) addends.push_back(passes.back().operand);
  }
  const direct::Convolution convolution(layer.form);
  const Desc packed = plain_desc({convolution.packed_floats()});
  const BufferId weights = builder.packed_of(
      [&] { return convolution.packed(layer.weights(), layer.outputs); }, packed, packed);
  layer.bias.resize(static_cast<std::size_t>(layer.form.y.blocks * widest_vector()));
  const auto run = [=](const ConvMemory& memory, const Addresses& addresses, Pool& pool) {
    const auto finish = [&](const direct::Region& region) {
      for (const Pass& pass : passes) pass.run(memory.y, addresses, region);
    };
    convolution.run(memory, passes.empty() ? direct::Convolution::Finish() : finish, pool);
  };
  const BufferId bias = builder.constant(layer.bias);
  add_own_convolution(builder, {x, y, addends, weights, bias, run}, "direct");
}

}  // namespace

bool emit_direct(Builder& builder, const Group& group, const cnn::ConvKernel& kernel, const Desc& x,
                 const Desc& y) {
  const auto form = form_of(kernel.window, x, y);
  if (!form || kernel.groups != 1) return false;
  // Post-ops are applied to padding channels too.
  if (!is_dense(y) && !std::ranges::all_of(group.post, keeps_zero)) return false;
  const cnn::Range outputs{0, dims_of(y)[1]};
  const Place from = builder.place_as(group.head.inputs[0], x);
  add_layer(builder,
            {*form, outputs.end, [&] { return folded_weights(builder.graph(), group, outputs); },
             folded_bias(builder.graph(), group, outputs), group.post},
            from, builder.define(group.outputs().front(), y));
  return true;
}

bool emit_direct(Builder& builder, const Group& group, const cnn::MatMulKernel& kernel,
                 const std::vector<float>& bias) {
  const auto& inputs = group.head.inputs;
  const std::string& output = group.outputs().front();
  if (!builder.graph().is_weight(inputs[1]) || builder.shape(inputs[1]).size() != 2 ||
      kernel.transpose_a || !builder.is_floats(output)) {
    return false;
  }
  const std::int64_t depth = builder.shape(inputs[0]).back();
  const std::int64_t columns = builder.shape(output).back();
  if (depth == 0 || columns == 0) return false;
  // The rows of a matrix are the pixels of a channels-last map.
  const std::int64_t rows = cnn::element_count(builder.shape(output)) / columns;
  const auto form = form_of(single_pixel(), channels_last({1, depth, 1, rows}),
                            channels_last({1, columns, 1, rows}));
  if (!form) return false;
  const auto weights = [&] {
    const cnn::Tensor given = cnn::to_fp32(builder.graph().weights.at(inputs[1]));
    const auto values = given.f32();
    std::vector<float> ordered;
    for (std::int64_t column = 0; column < columns; ++column) {
      for (std::int64_t k = 0; k < depth; ++k) {
        const std::int64_t index = kernel.transpose_b ? column * depth + k : k * columns + column;
        ordered.push_back(kernel.alpha * values[static_cast<std::size_t>(index)]);
      }
    }
    return ordered;
  };
  const Place from = builder.place_plain(inputs[0]);
  add_layer(builder, {*form, columns, weights, bias, group.post}, from,
            builder.define(output, plain_desc(builder.shape(output))));
  return true;
}

bool add_direct_pointwise(Builder& builder, const Place& x, const Place& y,
                          const std::function<std::vector<float>()>& weights) {
  const auto form = form_of(single_pixel(), x.desc, y.desc);
  if (form) add_layer(builder, {*form, dims_of(y.desc)[1], weights, {}, {}}, x, y);
  return form.has_value();
}

}  // namespace hyps::engine

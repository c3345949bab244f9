#include "common/engine/direct/emitter.hpp"

#include <algorithm>

#include "common/cnn/fp16.hpp"
#include "common/engine/direct/convolution.hpp"
#include "common/engine/executor/folded.hpp"
#include "common/engine/executor/maps.hpp"
#include "common/engine/native/kernels.hpp"
#include "common/engine/onednn/attributes.hpp"

namespace hyps::engine {
namespace {

using direct::kBlock;

// A layer's weights are one constant, which a worker with little memory must hold whole.
constexpr std::int64_t kMostWeights = 1 << 20;
// With fewer, reading the weights takes longer than multiplying them.
constexpr std::int64_t kFewestPixels = 8;

struct Layer {
  direct::Form form;
  std::int64_t outputs = 0;
  std::function<std::vector<float>()> weights;  // [output][input][tap]
  std::vector<float> bias;                      // Empty if there is none.
  std::span<const PostOp> post;
};

class DirectStep : public Step {
 public:
  struct Memory {
    Place x;
    Place y;
    BufferId bias = 0;
    std::size_t weights = 0;  // The constant's number.
  };
  // A post-op: y = kernel(y) or kernel(y, operand). The operand has the layout of y.
  struct Pass {
    LoopKernel kernel;
    Place operand;
  };
  DirectStep(direct::Convolution convolution, const Memory& memory, std::vector<Pass> passes)
      : convolution_(std::move(convolution)), memory_(memory), passes_(std::move(passes)) {}

  void run(const Addresses& addresses, Pool& pool, Weights& weights) override {
    const auto floats = [&](const Place& place) {
      return reinterpret_cast<float*>(addresses[place.buffer] + place.offset);
    };
    const auto finish = [&](const direct::Region& region) {
      float* y = floats(memory_.y) + region.offset;
      for (const Pass& pass : passes_) {
        pass.kernel.body({.rows = region.rows,
                          .length = region.length,
                          .data = {y, y, floats(pass.operand) + region.offset},
                          .row_step = {region.next_row, region.next_row, region.next_row},
                          .step = {1, 1, 1}});
      }
    };
    const std::vector used{memory_.weights};
    weights.before(used);
    convolution_.run({.x = floats(memory_.x),
                      .weights = reinterpret_cast<const float*>(weights.data(memory_.weights)),
                      .bias = reinterpret_cast<const float*>(addresses[memory_.bias]),
                      .y = floats(memory_.y)},
                     passes_.empty() ? direct::Convolution::Finish() : finish, pool);
    weights.after(used);
  }
  [[nodiscard]] std::vector<std::size_t> streams() const override { return {memory_.weights}; }

 private:
  const direct::Convolution convolution_;
  const Memory memory_;
  const std::vector<Pass> passes_;
};

std::optional<direct::Map> map_of(const Desc& desc) {
  const cnn::Shape dims = dims_of(desc);
  if (dims.size() != 4) return std::nullopt;
  const std::int64_t blocks = (dims[1] + kBlock - 1) / kBlock;
  if (channel_block(desc) == kBlock) {
    const cnn::Shape strides = layout_of(desc).strides;
    return direct::Map{dims[2], dims[3], blocks, kBlock, strides[1], strides[0]};
  }
  const auto pixels = pixels_of(desc);
  if (!pixels || dims[1] % kBlock != 0) return std::nullopt;
  return direct::Map{dims[2],        dims[3], blocks,
                     pixels->stride, kBlock,  pixels->stride * dims[2] * dims[3]};
}

std::optional<direct::Form> form_of(const cnn::Window& window, const Desc& x, const Desc& y) {
  const auto from = map_of(x);
  const auto to = map_of(y);
  if (!direct::Convolution::is_possible() || !from || !to) return std::nullopt;
  const std::int64_t weights =
      from->blocks * kBlock * to->blocks * kBlock * window.kernel[0] * window.kernel[1];
  if (weights == 0 || weights > kMostWeights || to->height * to->width < kFewestPixels) {
    return std::nullopt;
  }
  return direct::Form{dims_of(x)[0], window, *from, *to};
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
  std::vector<BufferId> used{x.buffer, y.buffer};
  std::vector<DirectStep::Pass> passes;
  const Absorbed absorbed = absorbed_of({layer.post.begin(), layer.post.end()});
  if (absorbed.count == 1 && !absorbed.adds) {
    layer.form.ending = absorbed.ending;
    layer.post = layer.post.subspan(1);
  }
  for (const PostOp& op : layer.post) {
    const bool adds = op.kind == PostOp::Kind::add;
    passes.push_back({post_op_loop(op), adds ? builder.place_as(op.operand, y.desc) : y});
    used.push_back(passes.back().operand.buffer);
  }
  direct::Convolution convolution(layer.form);
  const Desc packed = plain_desc({convolution.packed_floats()});
  const BufferId weights = builder.packed_of(
      [&] { return convolution.packed(layer.weights(), layer.outputs); }, packed, packed);
  layer.bias.resize(static_cast<std::size_t>(layer.form.y.blocks * kBlock));
  const DirectStep::Memory memory{x, y, builder.constant(layer.bias),
                                  builder.buffers[weights].constant};
  used.insert(used.end(), {memory.bias, weights});
  builder.add(std::make_unique<DirectStep>(std::move(convolution), memory, std::move(passes)), used,
              "direct");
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

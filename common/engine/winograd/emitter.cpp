#include "common/engine/winograd/emitter.hpp"

#include <algorithm>

#include "common/cnn/fp16.hpp"
#include "common/engine/executor/folded.hpp"
#include "common/engine/executor/maps.hpp"
#include "common/engine/onednn/attributes.hpp"
#include "common/engine/winograd/convolution.hpp"
#include "common/engine/xnnpack/kernels.hpp"

namespace hyps::engine {
namespace {

class WinogradStep : public Step {
 public:
  struct Memory {
    Place x;
    std::optional<Place> residual;
    Place y;
    BufferId scratch = 0;
    BufferId bias = 0;
    std::size_t weights = 0;  // the constant's number
  };
  WinogradStep(const winograd::Form& form, const Memory& memory)
      : convolution_(form), memory_(memory) {}

  void run(const Addresses& addresses, Pool& pool, Weights& weights) override {
    const auto floats = [&](const Place& place) {
      return reinterpret_cast<float*>(addresses[place.buffer] + place.offset);
    };
    const std::vector used{memory_.weights};
    weights.before(used);
    convolution_.run({.x = floats(memory_.x),
                      .weights = reinterpret_cast<const float*>(weights.data(memory_.weights)),
                      .bias = reinterpret_cast<const float*>(addresses[memory_.bias]),
                      .residual = memory_.residual ? floats(*memory_.residual) : nullptr,
                      .y = floats(memory_.y)},
                     reinterpret_cast<float*>(addresses[memory_.scratch]), pool);
    weights.after(used);
  }
  [[nodiscard]] std::vector<std::size_t> streams() const override { return {memory_.weights}; }

 private:
  const winograd::Convolution convolution_;
  const Memory memory_;
};

std::optional<winograd::Map> map_of(const Desc& desc) {
  const auto dims = dims_of(desc);
  winograd::Map map;
  map.height = dims[2];
  map.width = dims[3];
  if (const auto pixels = pixels_of(desc)) {
    map.pixel = pixels->stride;
    map.image = pixels->stride * map.height * map.width;
    map.block = pixels->channels;
    return map;
  }
  const auto layout = layout_of(desc);
  if (!layout.blocked || layout.blocks.size() != 1 || layout.blocks[0].first != 1) {
    return std::nullopt;
  }
  map.pixel = layout.strides[3];
  map.image = layout.strides[0];
  map.block = layout.blocks[0].second;
  map.next_block = layout.strides[1];
  return map;
}

std::optional<winograd::Form> form_of(const Builder& builder, const Group& group,
                                      const cnn::ConvKernel& kernel, const Desc& x, const Desc& y) {
  const auto& window = kernel.window;
  const auto is = [](const std::vector<std::int64_t>& axes, std::int64_t value) {
    return axes.size() == 2 && axes[0] == value && axes[1] == value;
  };
  if (kernel.groups != 1 || !is(window.kernel, 3) || !is(window.strides, 1) ||
      !is(window.dilations, 1)) {
    return std::nullopt;
  }
  // Padding channels would have to be kept zero.
  if (!pixels_of(y) && !is_dense(y)) return std::nullopt;
  const auto from = map_of(x);
  const auto to = map_of(y);
  if (!from || !to) return std::nullopt;
  const auto& weights = builder.shape(group.head.inputs[1]);
  return winograd::Form{.images = dims_of(x)[0],
                        .inputs = (weights[1] + from->block - 1) / from->block * from->block,
                        .outputs = weights[0],
                        .pad_above = window.pads_begin[0],
                        .pad_left = window.pads_begin[1],
                        .x = *from,
                        .residual = {},
                        .y = *to,
                        .ending = absorbed_of(group.post).ending};
}

}  // namespace

bool suits_winograd(Builder& builder, const Group& group, const cnn::ConvKernel& kernel,
                    const Desc& x, const Desc& y) {
  const auto form = form_of(builder, group, kernel, x, y);
  if (!form || !winograd::Convolution::pays(*form)) return false;
  const auto& weights = builder.graph().weights.at(group.head.inputs[1]);
  const bool is_precise = builder.decide([&] {
    return winograd::Convolution::is_precise(cnn::to_fp32(weights).f32(), weights.shape[1]);
  });
  if (!is_precise) builder.label += " (too fine for Winograd)";
  return is_precise;
}

std::size_t add_winograd(Builder& builder, const Group& group, const cnn::ConvKernel& kernel,
                         const Place& x, const std::optional<Place>& residual, const Place& y) {
  auto form = form_of(builder, group, kernel, x.desc, y.desc).value();
  if (residual) form.residual = map_of(residual->desc).value();
  const winograd::Convolution convolution(form);
  const cnn::Range outputs{0, form.outputs};
  const auto padded = winograd::Convolution::padded(form.outputs);
  const auto layout = plain_desc({padded, form.inputs, 9});
  const auto weights = builder.packed_of(
      [&] {
        return winograd::Convolution::packed(folded_weights(builder.graph(), group, outputs),
                                             builder.shape(group.head.inputs[1])[1], form.inputs);
      },
      layout, layout);
  auto bias = folded_bias(builder.graph(), group, outputs);
  bias.resize(static_cast<std::size_t>(padded));
  const WinogradStep::Memory memory{x,
                                    residual,
                                    y,
                                    builder.scratch(convolution.scratch_bytes(builder.lanes())),
                                    builder.constant(bias),
                                    builder.buffers[weights].constant};
  std::vector<BufferId> used{x.buffer, y.buffer, memory.scratch, memory.bias, weights};
  if (residual) used.push_back(residual->buffer);
  builder.add(std::make_unique<WinogradStep>(form, memory), used, "winograd");
  return absorbed_of(group.post).count;
}

}  // namespace hyps::engine

#include "common/model/engine/winograd/emitter.hpp"

#include <algorithm>

#include "common/model/cnn/fp16.hpp"
#include "common/model/engine/executor/folded.hpp"
#include "common/model/engine/executor/maps.hpp"
#include "common/model/engine/executor/own_convolution.hpp"
#include "common/model/engine/onednn/attributes.hpp"
#include "common/model/engine/winograd/convolution.hpp"
#include "common/model/engine/xnnpack/kernels.hpp"

namespace hyps::engine {
namespace {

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
  const auto from = map_view(x);
  const auto to = map_view(y);
  if (!from || !to) return std::nullopt;
  return winograd::Form{.inputs = from->blocks * from->block,
                        .outputs = builder.shape(group.head.inputs[1])[0],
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
  if (residual) form.residual = map_view(residual->desc).value();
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
  const auto run = [=](const ConvMemory& memory, const Addresses& /*addresses*/, Pool& pool) {
    convolution.run(memory, pool);
  };
  OwnConvolution step{x, y, {}, weights, builder.constant(bias), run};
  if (residual) step.addends = {*residual};
  step.scratch = builder.scratch(convolution.scratch_bytes(builder.lanes()));
  add_own_convolution(builder, std::move(step), "winograd");
  return absorbed_of(group.post).count;
}

}  // namespace hyps::engine

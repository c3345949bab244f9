#include "common/model/engine/winograd/emitter.hpp"

#include <algorithm>

#include "common/model/cnn/fp16.hpp"
#include "common/model/engine/executor/folded.hpp"
#include "common/model/engine/executor/maps.hpp"
#include "common/model/engine/executor/own_convolution.hpp"
#include "common/model/engine/native/kernels.hpp"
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
  const cnn::Tensor& weights = builder.graph().weights.at(group.head.inputs[1]);
  return winograd::Form{.inputs = from->blocks * from->block,
                        .outputs = weights.shape[0],
                        .pad_above = window.pads_begin[0],
                        .pad_left = window.pads_begin[1],
                        .x = *from,
                        .residual = {},
                        .y = *to,
                        .ending = absorbed_of(group.post).ending,
                        .has_int8_weights = weights.type == cnn::DType::i8};
}

BufferId pack_floats(Builder& builder, const Group& group, const winograd::Form& form) {
  const auto layout = plain_desc({winograd::Convolution::padded(form.outputs), form.inputs, 9});
  return builder.packed_of(
      [&] {
        return winograd::Convolution::packed(
            folded_weights(builder.graph(), group, {0, form.outputs}),
            builder.shape(group.head.inputs[1])[1], form.inputs);
      },
      layout, layout);
}

BufferId pack_levels(Builder& builder, const Group& group, const winograd::Form& form) {
  const cnn::Tensor& weights = builder.graph().weights.at(group.head.inputs[1]);
  const std::int64_t count = winograd::Convolution::padded(form.outputs) * form.inputs * 9;
  builder.qualify_constants("winograd");
  return builder.constant(static_cast<std::size_t>(count), [&](std::byte* to) {
    const auto levels = weights.values<std::int8_t>();
    const std::vector<float> floats(levels.begin(), levels.end());
    std::ranges::transform(winograd::Convolution::packed(floats, weights.shape[1], form.inputs),
                           reinterpret_cast<std::int8_t*>(to),
                           [](float level) { return static_cast<std::int8_t>(level); });
  });
}

std::vector<float> packed_scales(const Builder& builder, const Group& group) {
  std::vector<float> by_tap;
  for (const float scale : builder.graph().weights.at(group.head.inputs[3]).f32())
    by_tap.insert(by_tap.end(), 9, scale);
  return winograd::Convolution::packed(by_tap, 1, 1);
}

}  // namespace

bool suits_winograd(Builder& builder, const Group& group, const cnn::ConvKernel& kernel,
                    const Desc& x, const Desc& y) {
  const auto form = form_of(builder, group, kernel, x, y);
  if (!form || !winograd::Convolution::pays(*form)) return false;
  if (form->has_int8_weights) return true;  // Their own rounding is far coarser than Winograd's.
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
  const BufferId weights =
      form.has_int8_weights ? pack_levels(builder, group, form) : pack_floats(builder, group, form);
  auto bias = folded_bias(builder.graph(), group, {0, form.outputs});
  bias.resize(static_cast<std::size_t>(winograd::Convolution::padded(form.outputs)));
  if (form.has_int8_weights)
    std::ranges::copy(packed_scales(builder, group), std::back_inserter(bias));
  const auto run = [=](const ConvMemory& memory, const Addresses& /*addresses*/, Pool& pool) {
    convolution.run(memory, pool);
  };
  OwnConvolution step{x, y, {}, weights, builder.constant(bias), run};
  if (residual) step.addends = {*residual};
  step.scratch = builder.scratch(convolution.scratch_bytes(builder.lanes()));
  add_own_convolution(builder, std::move(step), "winograd");
  return absorbed_of(group.post).count;
}

bool emit_winograd_last(Builder& builder, const Group& group, const cnn::ConvKernel& kernel) {
  const std::string& output = group.outputs().front();
  const Place x = place_last(builder, group.head.inputs[0]);
  if (!suits_winograd(builder, group, kernel, x.desc, channels_last(builder.shape(output))))
    return false;
  std::optional<Place> residual;
  if (!group.post.empty() && group.post[0].kind == PostOp::Kind::add) {
    residual = place_last(builder, group.post[0].operand);
  }
  const auto y = define_last(builder, output);
  const std::size_t done = add_winograd(builder, group, kernel, x, residual, y);
  add_post_ops(builder, y, std::span(group.post).subspan(done));
  return true;
}

}  // namespace hyps::engine

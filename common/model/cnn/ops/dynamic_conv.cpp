// DynamicConv: a convolution with int8 weights, as DynamicKernel defines it. Each window has its
// own scale, so a tile gives the bits of the whole. Windows, shapes and tiles are those of Conv.
#include "common/model/cnn/ops/support/dynamic.hpp"
#include "common/model/cnn/ops/support/window.hpp"

namespace hyps::cnn::ops {

Operator conv();

namespace {

NodeContext with_float_weights(NodeContext context) {
  context.inputs.resize(2);
  context.constants.resize(2);
  context.inputs[1].type = DType::f32;
  return context;
}

std::vector<Tensor> convolve_rounded_windows(const NodeContext& context, const Operands& inputs) {
  const Shape& x = context.shape(0);
  const Shape& w = context.shape(1);
  const Shape& shape = context.outputs[0].shape;
  const WindowVolume axes = volume_of(window_axes(context, {w[2], w[3]}, false).value());
  std::vector<float> y(static_cast<std::size_t>(element_count(shape)));
  for (std::int64_t n = 0; n < x[0]; ++n) {
    float* pixel = y.data() + n * shape[1] * shape[2] * shape[3];
    for_each_window(axes, [&](const TapVolume& taps) {
      std::vector<float> row(static_cast<std::size_t>(w[1] * w[2] * w[3]));
      for (std::int64_t c = 0; c < x[1]; ++c) {
        const float* plane = inputs[0]->f32().data() + (n * x[1] + c) * x[2] * x[3];
        float* window = row.data() + c * w[2] * w[3];
        for_each_tap(axes, taps, [&](std::int64_t at, std::int64_t k) { window[k] = plane[at]; });
      }
      std::int64_t channel = 0;
      for (const float result : multiply_rounded(row, inputs))
        pixel[channel++ * shape[2] * shape[3]] = result;
      ++pixel;
    });
  }
  return {Tensor::floats(shape, std::move(y))};
}

}  // namespace

Operator dynamic_conv() {
  const Operator floats = conv();
  const auto outputs = [=](const NodeContext& context) -> Values {
    HYPS_CHECK(check_rank(context, 0, 4, 4));
    HYPS_TRY(auto values, floats.outputs(with_float_weights(context)));
    HYPS_CHECK(check_dynamic_operands(context));
    return values;
  };
  const auto kernel = [=](const NodeContext& context) {
    return DynamicKernel{std::get<ConvKernel>(floats.kernel(context))};
  };
  const auto slice = [](const NodeContext& context, int axis, Range range) {
    return slice_dynamic(context, axis, range, 1);
  };
  return Operator{.type = "DynamicConv",
                  .internal = true,
                  .forms = {{.inputs = {4, 4}, .attributes = window_attributes({})}},
                  .role = LayerRole::starts,
                  .outputs = outputs,
                  .reference = convolve_rounded_windows,
                  .kernel = kernel,
                  .slice = slice}
      .inheriting(floats);
}

}  // namespace hyps::cnn::ops

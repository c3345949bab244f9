// Conv: 1 to 3 spatial axes, groups, dilations, explicit or automatic pads.
#include "common/model/cnn/limits.hpp"
#include "common/model/cnn/ops/support/convolution.hpp"

namespace hyps::cnn::ops {

namespace {

WindowAxes conv_axes(const NodeContext& context) {
  return window_axes(context, kernel_of(context), false).value();
}

Status check_conv_channels(const NodeContext& context) {
  const std::int64_t groups = groups_of(context);
  const std::int64_t channels = context.shape(0)[1];
  const std::int64_t outputs = context.shape(1)[0];
  const std::int64_t per_group = context.shape(1)[1];
  if (groups < 1 || channels % groups != 0 || outputs % groups != 0) {
    return context.error("group " + std::to_string(groups) + " does not divide " +
                         std::to_string(channels) + " input and " + std::to_string(outputs) +
                         " output channels");
  }
  if (channels / groups != per_group) {
    return context.error("input has " + std::to_string(channels) + " channels, weights expect " +
                         std::to_string(capped_product({per_group, groups})));
  }
  return {};
}

Values infer_conv(const NodeContext& context) {
  HYPS_CHECK(check_maps(context));
  HYPS_CHECK(check_conv_channels(context));
  const std::int64_t outputs = context.shape(1)[0];
  HYPS_CHECK(check_weights(context, outputs));
  HYPS_TRY(const WindowAxes axes, window_axes(context, kernel_of(context), false));
  return one_map(context, window_output(context, outputs, axes));
}

// One output plane: `x` the planes of its group's input channels, `w` the weights of one output
// channel.
void convolve_plane(const WindowVolume& axes, std::span<const float> x, std::span<const float> w,
                    double bias, std::vector<float>& y) {
  const std::int64_t plane = axes[0].input * axes[1].input * axes[2].input;
  const std::int64_t kernel = axes[0].kernel * axes[1].kernel * axes[2].kernel;
  const std::int64_t channels = static_cast<std::int64_t>(w.size()) / kernel;
  for_each_window(axes, [&](const TapVolume& taps) {
    double sum = bias;
    for (std::int64_t c = 0; c < channels; ++c) {
      const float* input = x.data() + c * plane;
      const float* weights = w.data() + c * kernel;
      for_each_tap(axes, taps, [&](std::int64_t at, std::int64_t tap) {
        sum += static_cast<double>(input[at]) * static_cast<double>(weights[tap]);
      });
    }
    y.push_back(static_cast<float>(sum));
  });
}

std::vector<Tensor> convolve(const NodeContext& context, const Operands& inputs) {
  const WindowVolume axes = volume_of(conv_axes(context));
  const Shape& x_shape = context.shape(0);
  const Shape& y_shape = context.outputs[0].shape;
  const std::int64_t groups = groups_of(context);
  const auto group_size =
      static_cast<std::size_t>(x_shape[1] / groups * extent_product(x_shape, 2, x_shape.size()));
  const auto filter_size =
      static_cast<std::size_t>(extent_product(context.shape(1), 1, context.shape(1).size()));
  std::vector<float> y;
  y.reserve(static_cast<std::size_t>(element_count(y_shape)));
  for (std::int64_t n = 0; n < y_shape[0]; ++n) {
    for (std::int64_t m = 0; m < y_shape[1]; ++m) {
      const auto channel = static_cast<std::size_t>(m);
      const auto group = static_cast<std::size_t>(n * groups + m / (y_shape[1] / groups));
      convolve_plane(axes, inputs[0]->f32().subspan(group * group_size, group_size),
                     inputs[1]->f32().subspan(channel * filter_size, filter_size),
                     bias_of(context, inputs, m), y);
    }
  }
  return {Tensor::floats(y_shape, std::move(y))};
}

}  // namespace

Operator conv() {
  const auto flops = [](const NodeContext& context) {
    return convolution_flops(context, output_elements(context));
  };
  const auto kernel = [](const NodeContext& context) -> Kernel {
    if (element_count(context.shape(0)) == 0) return ReferenceKernel{};
    return ConvKernel{kernel_window(conv_axes(context)), groups_of(context)};
  };
  const auto tile = [](const NodeContext& context, const Region& output) {
    return tile_windows(context, conv_axes(context), output);
  };
  return convolution(
      {.type = "Conv",
       .forms = {{.inputs = {2, 3},
                  .attributes = window_attributes({{"group", AttributeKind::integer}})}},
       .outputs = infer_conv,
       .flops = flops,
       .reference = convolve,
       .kernel = kernel,
       .tile = tile},
      /*outputs=*/0);
}

}  // namespace hyps::cnn::ops

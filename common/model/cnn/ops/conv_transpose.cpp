// ConvTranspose: the gradient of a convolution, which makes maps larger. 1 to 3 spatial axes,
// groups, dilations, explicit or automatic pads, output_padding, output_shape.
#include <algorithm>
#include <array>

#include "common/model/cnn/limits.hpp"
#include "common/model/cnn/ops/support/convolution.hpp"
#include "common/model/cnn/ops/support/tiling.hpp"
#include "common/model/cnn/ops/support/transposed_window.hpp"

namespace hyps::cnn::ops {

namespace {

TransposedAxes transposed_window(const NodeContext& context) {
  return transposed_axes(context, kernel_of(context)).value();
}

Status check_transposed_channels(const NodeContext& context) {
  const std::int64_t channels = context.shape(0)[1];
  const std::int64_t groups = groups_of(context);
  if (groups < 1 || channels % groups != 0) {
    return context.error("group " + std::to_string(groups) + " does not divide " +
                         std::to_string(channels) + " input channels");
  }
  if (context.shape(1)[0] != channels) {
    return context.error("input has " + std::to_string(channels) + " channels, weights expect " +
                         std::to_string(context.shape(1)[0]));
  }
  return {};
}

Values infer_transposed(const NodeContext& context) {
  HYPS_CHECK(check_maps(context));
  HYPS_CHECK(check_filled(context));
  HYPS_CHECK(check_transposed_channels(context));
  const std::int64_t outputs = capped_product({context.shape(1)[1], groups_of(context)});
  HYPS_CHECK(check_weights(context, outputs));
  HYPS_TRY(const TransposedAxes window, transposed_axes(context, kernel_of(context)));
  return one_map(context, window_output(context, outputs, window.axes));
}

// The input elements whose tap falls on the output: input i's tap lies at first + i * stride.
struct Reach {
  std::int64_t first = 0;
  std::int64_t begin = 0;
  std::int64_t end = 0;
};

Reach reach_of(const WindowAxis& axis, std::int64_t tap) {
  Reach reach;
  reach.first = tap * axis.dilation - axis.pad_begin;
  if (reach.first < 0) reach.begin = (-reach.first + axis.stride - 1) / axis.stride;
  const std::int64_t room = axis.output - 1 - reach.first;
  reach.end = room < 0 ? 0 : std::min(axis.input, room / axis.stride + 1);
  return reach;
}

// Adds one input plane times one tap of the weights to the sums of one output plane.
void add_tap(const WindowVolume& axes, const std::array<Reach, 3>& reach, const float* x, double w,
             std::vector<double>& sums) {
  for (std::int64_t z = reach[0].begin; z < reach[0].end; ++z) {
    const std::int64_t to_z = reach[0].first + z * axes[0].stride;
    for (std::int64_t y = reach[1].begin; y < reach[1].end; ++y) {
      const std::int64_t to_y = reach[1].first + y * axes[1].stride;
      const float* row = x + (z * axes[1].input + y) * axes[2].input;
      const std::int64_t first = (to_z * axes[1].output + to_y) * axes[2].output + reach[2].first;
      for (std::int64_t i = reach[2].begin; i < reach[2].end; ++i) {
        sums[static_cast<std::size_t>(first + i * axes[2].stride)] +=
            static_cast<double>(row[i]) * w;
      }
    }
  }
}

void add_plane(const WindowVolume& axes, const float* x, const float* w,
               std::vector<double>& sums) {
  for (std::int64_t z = 0; z < axes[0].kernel; ++z) {
    for (std::int64_t y = 0; y < axes[1].kernel; ++y) {
      for (std::int64_t i = 0; i < axes[2].kernel; ++i) {
        const std::array reach{reach_of(axes[0], z), reach_of(axes[1], y), reach_of(axes[2], i)};
        add_tap(axes, reach, x, static_cast<double>(*w++), sums);
      }
    }
  }
}

std::vector<Tensor> convolve_back(const NodeContext& context, const Operands& inputs) {
  const WindowVolume axes = volume_of(transposed_window(context).axes);
  const Shape& x = context.shape(0);
  const Shape& w = context.shape(1);
  const Shape& shape = context.outputs[0].shape;
  const std::int64_t inputs_per_group = x[1] / groups_of(context);
  const std::int64_t x_plane = extent_product(x, 2, x.size());
  const std::int64_t taps = extent_product(w, 2, w.size());
  std::vector<double> sums(static_cast<std::size_t>(extent_product(shape, 2, shape.size())));
  std::vector<float> y;
  y.reserve(static_cast<std::size_t>(element_count(shape)));
  for (std::int64_t n = 0; n < shape[0]; ++n) {
    for (std::int64_t m = 0; m < shape[1]; ++m) {
      std::fill(sums.begin(), sums.end(), bias_of(context, inputs, m));
      const std::int64_t first = m / w[1] * inputs_per_group;
      for (std::int64_t c = first; c < first + inputs_per_group; ++c) {
        add_plane(axes, inputs[0]->f32().data() + (n * x[1] + c) * x_plane,
                  inputs[1]->f32().data() + (c * w[1] + m % w[1]) * taps, sums);
      }
      for (const double sum : sums) y.push_back(static_cast<float>(sum));
    }
  }
  return {Tensor::floats(shape, std::move(y))};
}

Kernel deconv_kernel(const NodeContext& context) {
  const TransposedAxes window = transposed_window(context);
  if (!window.plain) return ReferenceKernel{};
  return DeconvKernel{plain_window(window.axes), groups_of(context)};
}

// One axis of a tile: which inputs, and how their windows lie over the region.
struct TransposedTile {
  Range input;
  std::int64_t pad_begin = 0;
  std::int64_t pad_end = 0;
  std::int64_t padding = 0;  // output_padding
};

// From the first input whose window reaches the region, or the last that begins before it if that
// one comes first (pads are never negative), to the last that begins in it.
TransposedTile tile_transposed_axis(const WindowAxis& axis, Range output) {
  const std::int64_t first = output.begin + axis.pad_begin;
  const std::int64_t last = output.end - 1 + axis.pad_begin;
  const std::int64_t beyond = std::max<std::int64_t>(first - axis.extent() + 1, 0);
  const std::int64_t reaches = (beyond + axis.stride - 1) / axis.stride;
  TransposedTile tile;
  tile.input.begin = std::min({reaches, first / axis.stride, axis.input - 1});
  tile.input.end = std::min(last / axis.stride + 1, axis.input);
  tile.pad_begin = first - tile.input.begin * axis.stride;
  const std::int64_t reach = (tile.input.size() - 1) * axis.stride + axis.extent();
  const std::int64_t behind = reach - tile.pad_begin - output.size();
  tile.pad_end = std::max<std::int64_t>(behind, 0);
  tile.padding = std::max<std::int64_t>(-behind, 0);
  return tile;
}

std::optional<NodeTile> tile_transposed(const NodeContext& context, const Region& output) {
  if (!is_region_of_output(context, output)) return std::nullopt;
  const WindowAxes axes = transposed_window(context).axes;
  NodeTile tile = whole_tile(context, output);
  Shape pads(2 * axes.size());
  Shape padding(axes.size());
  for (std::size_t i = 0; i < axes.size(); ++i) {
    const TransposedTile part = tile_transposed_axis(axes[i], output[i]);
    if (std::max({part.pad_begin, part.pad_end, part.padding}) > kMaxWindow) return std::nullopt;
    tile.inputs[0].push_back(part.input);
    pads[i] = part.pad_begin;
    pads[axes.size() + i] = part.pad_end;
    padding[i] = part.padding;
  }
  for (const char* name : {"auto_pad", "output_shape"}) tile.node.attributes.erase(name);
  tile.node.attributes["pads"] = std::move(pads);
  tile.node.attributes["output_padding"] = std::move(padding);
  return tile;
}

}  // namespace

Operator conv_transpose() {
  using enum AttributeKind;
  const auto flops = [](const NodeContext& context) {
    return convolution_flops(context, input_elements(context));
  };
  return convolution({.type = "ConvTranspose",
                      .forms = {{.inputs = {2, 3},
                                 .attributes = window_attributes({{"group", integer},
                                                                  {"output_padding", integers},
                                                                  {"output_shape", integers}})}},
                      .outputs = infer_transposed,
                      .flops = flops,
                      .reference = convolve_back,
                      .kernel = deconv_kernel,
                      .tile = tile_transposed},
                     /*outputs=*/1);
}

}  // namespace hyps::cnn::ops

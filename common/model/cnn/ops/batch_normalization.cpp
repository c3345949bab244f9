// BatchNormalization at inference: (x - mean) / sqrt(variance + epsilon) * scale + shift for each
// channel. `spatial` existed before opset 9, `training_mode` since 14; the training forms are
// refused.
#include <array>
#include <cmath>

#include "common/model/cnn/limits.hpp"
#include "common/model/cnn/ops/support/pointwise.hpp"
#include "common/model/cnn/ops/support/slicing.hpp"

namespace hyps::cnn::ops {

namespace {

constexpr std::array<const char*, 5> kStatistics{"input", "scale", "bias", "mean", "variance"};

Values infer_channels(const NodeContext& context) {
  if (context.integer("training_mode", 0) != 0) {
    return context.unsupported("training_mode is not supported; export the model for inference");
  }
  if (context.integer("spatial", 1) != 1) {
    return context.unsupported("spatial 0 (statistics for each pixel) is not supported");
  }
  HYPS_CHECK(check_rank(context, 0, 2, kMaxRank));
  for (std::size_t i = 1; i < kStatistics.size(); ++i) {
    HYPS_CHECK(check_shape(context, i, kStatistics[i], {context.shape(0)[1]}));
  }
  return like_first_input(context);
}

struct Affine {
  std::vector<double> scale;
  std::vector<double> shift;
};

Affine affine_of(const NodeContext& context, const Operands& operands) {
  const auto epsilon = static_cast<double>(context.real("epsilon", 1e-5F));
  const auto at = [&](std::size_t input, std::size_t channel) {
    return static_cast<double>(operands[input]->f32()[channel]);
  };
  Affine affine;
  for (std::size_t c = 0; c < operands[1]->f32().size(); ++c) {
    const double scale = at(1, c) / std::sqrt(at(4, c) + epsilon);
    affine.scale.push_back(scale);
    affine.shift.push_back(at(2, c) - at(3, c) * scale);
  }
  return affine;
}

std::vector<Tensor> scale_channels(const NodeContext& context, const Operands& inputs) {
  const Affine affine = affine_of(context, inputs);
  const Shape& shape = context.shape(0);
  const auto plane = static_cast<std::size_t>(extent_product(shape, 2, shape.size()));
  const auto x = inputs[0]->f32();
  std::vector<float> y;
  y.reserve(x.size());
  for (std::size_t i = 0; i < x.size(); ++i) {
    const std::size_t channel = i / plane % affine.scale.size();
    y.push_back(static_cast<float>(affine.scale[channel] * static_cast<double>(x[i]) +
                                   affine.shift[channel]));
  }
  return {Tensor::floats(shape, std::move(y))};
}

Kernel affine_kernel(const NodeContext& context) {
  for (std::size_t i = 1; i < kStatistics.size(); ++i) {
    if (context.constants[i] == nullptr) return ReferenceKernel{};
  }
  const Affine affine = affine_of(context, context.constants);
  AffineKernel kernel;
  for (std::size_t c = 0; c < affine.scale.size(); ++c) {
    kernel.scale.push_back(static_cast<float>(affine.scale[c]));
    kernel.shift.push_back(static_cast<float>(affine.shift[c]));
  }
  return kernel;
}

std::optional<NodeSlice> slice_statistics(const NodeContext& context, int axis, Range range) {
  auto slice = slice_first_input(context, axis, range);
  if (!slice || axis != 1) return slice;
  for (std::size_t i = 1; i < kStatistics.size(); ++i) slice->inputs[i] = {0, range};
  return slice;
}

}  // namespace

Operator batch_normalization() {
  using enum AttributeKind;
  const auto flops = [](const NodeContext& context) {
    return capped_product({2, output_elements(context)});
  };
  return pointwise({.type = "BatchNormalization",
                    .forms = {{.inputs = {5, 5},
                               .attributes = {{"epsilon", real},
                                              {"momentum", real},
                                              {"spatial", integer},
                                              {"training_mode", integer}}}},
                    .outputs = infer_channels,
                    .flops = flops,
                    .reference = scale_channels,
                    .kernel = affine_kernel,
                    .slice = slice_statistics});
}

}  // namespace hyps::cnn::ops

// Kernels on maps whose channels lie innermost: XNNPACK's convolutions and loops of our own, which
// the compiler vectorises. As in onednn/kernels.hpp, false means that nothing was added: the
// kernel's other forms are tried.
#pragma once

#include <span>

#include "common/model/engine/executor/pixel_op.hpp"
#include "common/model/engine/program.hpp"
#include "common/model/engine/xnnpack/convolution.hpp"

namespace hyps::engine {

bool emit_last(Builder& builder, const Group& group, const cnn::ConvKernel& kernel);
bool emit_last(Builder& builder, const Group& group, const cnn::DeconvKernel& kernel);
bool emit_last(Builder& builder, const Group& group, const cnn::MatMulKernel& kernel);
bool emit_last(Builder& builder, const Group& group, const cnn::PoolKernel& kernel);
bool emit_last(Builder& builder, const Group& group, const cnn::ConcatKernel& kernel);
bool emit_last(Builder& builder, const Group& group, const cnn::ResizeKernel& kernel);
template <typename Other>
bool emit_last(Builder& /*builder*/, const Group& /*group*/, const Other& /*kernel*/) {
  return false;
}

// A product with a constant matrix of int8, by XNNPACK or else by oneDNN.
bool emit_int8_product(Builder& builder, const Group& group, bool uses_xnnpack);

// The first function after a convolution, if it only cuts off results: the convolution does that.
struct Limits {
  bool absorbed = false;
  float least = 0;
  float most = 0;
};
Limits limits_of(std::span<const PostOp> post);
// The form of a convolution between these shapes, without strides between pixels or limits.
ConvolutionForm convolution_form(const cnn::ConvKernel& kernel, const cnn::Shape& x,
                                 const cnn::Shape& weights);
void add_integer_convolution(Builder& builder, const ConvolutionForm& form, const PixelMap& x,
                             const PixelMap& y, BufferId weights, Requantisation with,
                             std::vector<PixelOp> epilogue);
// The operands of a dynamic layer, besides its weights.
struct DynamicScaling {
  BufferId row_scales = 0;
  std::vector<float> biases;
  std::vector<float> scales;
};
void add_dynamic_product(Builder& builder, const PixelMap& rows, const PixelMap& y,
                         const Limits& limits, BufferId weights, DynamicScaling with,
                         std::vector<PixelOp> epilogue);
// The maps set the form's strides and type. `epilogue` runs on each patch of the result.
void add_convolution(Builder& builder, ConvolutionForm form, const PixelMap& x, const PixelMap& y,
                     BufferId weights, const std::vector<float>& bias,
                     std::vector<PixelOp> epilogue = {});
// Adds the group's convolution and post-ops, between maps that are both float32 or both fp16.
// `map_of` gives the map of a residual.
using MapOf = std::function<PixelMap(const std::string& value)>;
void add_convolution(Builder& builder, const Group& group, const PixelMap& x, const PixelMap& y,
                     const MapOf& map_of);
// The same with other limits and operations in place of the group's post-ops.
void add_convolution(Builder& builder, const Group& group, const PixelMap& x, const PixelMap& y,
                     const Limits& limits, std::vector<PixelOp> epilogue);
// The post-ops as operations in place on y.
std::vector<PixelOp> epilogue_of(std::span<const PostOp> post, const PixelMap& y,
                                 const MapOf& map_of);
// Whether the kernel only selects elements, so that it can run on int8 levels.
bool pools_levels(const cnn::PoolKernel& kernel, const cnn::Shape& x, const cnn::Shape& y);
// Both maps are float32, or int8 if pools_levels(). REQUIRES: one or two spatial axes.
void add_pooling(Builder& builder, const cnn::PoolKernel& kernel, const PixelMap& x,
                 const cnn::Shape& x_shape, const PixelMap& y, const cnn::Shape& y_shape);
// A 1x1 convolution without limits between channels-last maps. The weights are [output][input].
void add_pointwise(Builder& builder, const Place& x, const Place& y, BufferId weights,
                   const std::vector<float>& bias);

}  // namespace hyps::engine

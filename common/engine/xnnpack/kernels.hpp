// Kernels on maps whose channels lie innermost: XNNPACK's convolutions and loops of our own, which
// the compiler vectorises. As in onednn/kernels.hpp, false means that nothing was added: the
// kernel's other forms are tried.
#pragma once

#include <span>

#include "common/engine/executor/builder.hpp"
#include "common/engine/program.hpp"
#include "common/engine/xnnpack/convolution.hpp"

namespace hyps::engine {

bool emit_last(Builder& builder, const Group& group, const cnn::ConvKernel& kernel);
bool emit_last(Builder& builder, const Group& group, const cnn::DeconvKernel& kernel);
bool emit_last(Builder& builder, const Group& group, const cnn::MatMulKernel& kernel);
bool emit_last(Builder& builder, const Group& group, const cnn::PoolKernel& kernel);
bool emit_last(Builder& builder, const Group& group, const cnn::ConcatKernel& kernel);
template <typename Other>
bool emit_last(Builder& /*builder*/, const Group& /*group*/, const Other& /*kernel*/) {
  return false;
}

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
// The places hold int8 levels, so only their buffers and offsets apply.
void add_integer_convolution(Builder& builder, const ConvolutionForm& form, const Place& x,
                             const Place& y, BufferId weights, Requantisation with);
void add_convolution(Builder& builder, const ConvolutionForm& form, const Place& x, const Place& y,
                     BufferId weights, const std::vector<float>& bias);
// A 1x1 convolution without limits between channels-last maps. The weights are [output][input].
void add_pointwise(Builder& builder, const Place& x, const Place& y, BufferId weights,
                   const std::vector<float>& bias);

}  // namespace hyps::engine

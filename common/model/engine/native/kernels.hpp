// Our own kernels, which run on every processor. Each adds the steps for a group and returns true,
// or adds nothing and returns false if a library should run it.
#pragma once

#include "common/model/engine/executor/pixel_op.hpp"
#include "common/model/engine/program.hpp"

namespace hyps::engine {

bool emit_native(Builder& builder, const Group& group, const cnn::UnaryKernel& kernel);
bool emit_native(Builder& builder, const Group& group, const cnn::BinaryKernel& kernel);
bool emit_native(Builder& builder, const Group& group, const cnn::PReluKernel& kernel);
bool emit_native(Builder& builder, const Group& group, const cnn::AffineKernel& kernel);
bool emit_native(Builder& builder, const Group& group, const cnn::QuantiseKernel& kernel);
bool emit_native(Builder& builder, const Group& group, const cnn::SoftmaxKernel& kernel);
bool emit_native(Builder& builder, const Group& group, const cnn::ExpectationKernel& kernel);
bool emit_native(Builder& builder, const Group& group, const cnn::LayerNormKernel& kernel);
bool emit_native(Builder& builder, const Group& group, const cnn::ReduceKernel& kernel);
bool emit_native(Builder& builder, const Group& group, const cnn::ResizeKernel& kernel);
bool emit_native(Builder& builder, const Group& group, const cnn::MatMulKernel& kernel);
bool emit_native(Builder& builder, const Group& group, const cnn::StridedKernel& kernel);
bool emit_native(Builder& builder, const Group& group, const cnn::PadKernel& kernel);
bool emit_native(Builder& builder, const Group& group, const cnn::ConcatKernel& kernel);
bool emit_native(Builder& builder, const Group& group, const cnn::ViewKernel& kernel);
bool emit_native(Builder& builder, const Group& group, const cnn::ReferenceKernel& kernel);
template <typename Other>
bool emit_native(Builder& /*builder*/, const Group& /*group*/, const Other& /*kernel*/) {
  return false;
}

PixelOp activation(const cnn::UnaryKernel& kernel, const PixelMap& y, const PixelMap& x);
PixelOp arithmetic(const cnn::BinaryKernel& kernel, const PixelMap& y, const PixelMap& a,
                   const PixelMap& b);

// y [rows, columns] = a [rows, depth] * b [depth, columns], on the calling thread. All are
// row-major. REQUIRES: at least four columns.
void multiply_matrices(std::int64_t rows, std::int64_t depth, std::int64_t columns, float* y,
                       const float* a, const float* b);
// In place, on the calling thread.
void softmax_rows(float* x, std::int64_t rows, std::int64_t length);

// y += x
void add_sum(Builder& builder, const cnn::Shape& extents, const Addressing& y, const Addressing& x);
// The operands are the result, the value, and for an addition the residual.
LoopKernel post_op_loop(const PostOp& op);
// Applies post-ops in place, after a convolution or product that did not include them.
void add_post_ops(Builder& builder, const Place& y, std::span<const PostOp> post);

}  // namespace hyps::engine

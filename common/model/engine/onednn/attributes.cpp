#include "common/model/engine/onednn/attributes.hpp"

#include <stdexcept>

#include "common/model/engine/xnnpack/kernels.hpp"

namespace hyps::engine {

Eltwise eltwise_of(const cnn::UnaryKernel& kernel) {
  using Function = cnn::UnaryKernel::Function;
  using dnnl::algorithm;
  switch (kernel.function) {
    case Function::relu:
      return {algorithm::eltwise_relu, 0, 0};
    case Function::leaky_relu:
      return {algorithm::eltwise_relu, kernel.alpha, 0};
    case Function::clip:
      return {algorithm::eltwise_clip, kernel.alpha, kernel.beta};
    case Function::sigmoid:
      return {algorithm::eltwise_logistic, 0, 0};
    case Function::tanh:
      return {algorithm::eltwise_tanh, 0, 0};
    case Function::abs:
      return {algorithm::eltwise_abs, 0, 0};
    case Function::sqrt:
      return {algorithm::eltwise_sqrt, 0, 0};
    case Function::exp:
      return {algorithm::eltwise_exp, 0, 0};
    case Function::hard_swish:
      return {algorithm::eltwise_hardswish, kHardSwishAlpha, kHardSwishBeta};
    case Function::swish:
      return {algorithm::eltwise_swish, 1, 0};
    case Function::gelu:
      return {algorithm::eltwise_gelu_erf, 0, 0};
    case Function::gelu_tanh:
      return {algorithm::eltwise_gelu_tanh, 0, 0};
    case Function::hard_sigmoid:
      break;
  }
  throw std::invalid_argument("oneDNN 2 lacks this function, so it must not be fused");
}

dnnl::primitive_attr attributes_with(const std::vector<PostOp>& post) {
  dnnl::post_ops ops;
  for (const auto& op : post) {
    if (op.kind == PostOp::Kind::add) {
      ops.append_sum();
    } else {
      const auto [algorithm, alpha, beta] = eltwise_of(op.unary);
      append_eltwise(ops, algorithm, alpha, beta);
    }
  }
  dnnl::primitive_attr attributes;
  attributes.set_scratchpad_mode(dnnl::scratchpad_mode::user);
  attributes.set_post_ops(ops);
  return attributes;
}

Absorbed absorbed_of(const std::vector<PostOp>& post) {
  const bool adds = !post.empty() && post[0].kind == PostOp::Kind::add;
  const std::size_t count = adds ? 1 : 0;
  if (post.size() == count) return {count, adds, {}};
  const auto& unary = post[count].unary;
  if (unary.function == cnn::UnaryKernel::Function::leaky_relu) {
    return {count + 1, adds, {.slope = unary.alpha}};
  }
  if (unary.function == cnn::UnaryKernel::Function::swish)
    return {count + 1, adds, {.is_swish = true}};
  const auto limits = limits_of(std::span(post).subspan(count));
  if (!limits.absorbed) return {count, adds, {}};
  return {count + 1, adds, {.least = limits.least, .most = limits.most}};
}

}  // namespace hyps::engine

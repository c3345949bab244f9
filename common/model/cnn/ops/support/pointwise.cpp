#include "common/model/cnn/ops/support/pointwise.hpp"

#include "common/model/cnn/ops/support/slicing.hpp"
#include "common/model/cnn/ops/support/tiling.hpp"

namespace hyps::cnn::ops {

Operator pointwise(const Operator& op) {
  return op.inheriting({.outputs = like_first_element,
                        .flops = output_elements,
                        .slice = slice_first_input,
                        .tile = tile_first_input});
}

Question<Kernel> unary_kernel(UnaryKernel::Function function) {
  return [=](const NodeContext& context) -> Kernel {
    if (context.inputs[0].type != DType::f32) return ReferenceKernel{};
    return UnaryKernel{function, 0, 0};
  };
}

}  // namespace hyps::cnn::ops

#include "common/model/cnn/ops/support/broadcasting.hpp"

#include "common/model/cnn/limits.hpp"
#include "common/model/cnn/ops/support/slicing.hpp"
#include "common/model/cnn/ops/support/tiling.hpp"

namespace hyps::cnn::ops {

namespace {

// One operation an element and an input beyond the first.
std::int64_t broadcast_flops(const NodeContext& context) {
  return capped_product(
      {output_elements(context), static_cast<std::int64_t>(context.inputs.size()) - 1});
}

Status check_same_types(const NodeContext& context) {
  for (std::size_t i = 1; i < context.inputs.size(); ++i) {
    if (!context.has_input(i) || context.inputs[i].type == context.inputs[0].type) continue;
    return context.error("input " + std::to_string(i) + " is " + to_string(context.inputs[i].type) +
                         ", input 0 is " + to_string(context.inputs[0].type));
  }
  return {};
}

}  // namespace

Operator broadcasting(const Operator& op) {
  return op.inheriting({.forms = {{.inputs = {2, 2}}},
                        .outputs = broadcast_inputs,
                        .flops = broadcast_flops,
                        .slice = slice_broadcast,
                        .tile = tile_broadcast});
}

Result<Shape> broadcast_shape(const NodeContext& context) {
  Shape shape = context.shape(0);
  for (std::size_t i = 1; i < context.inputs.size(); ++i) {
    if (!context.has_input(i)) return context.error("input " + std::to_string(i) + " is missing");
    const auto wider = broadcast(shape, context.shape(i));
    if (!wider) {
      return context.error("shapes " + to_string(shape) + " and " + to_string(context.shape(i)) +
                           " do not broadcast");
    }
    shape = *wider;
  }
  return shape;
}

Values broadcast_inputs(const NodeContext& context) {
  HYPS_CHECK(check_number(context));
  HYPS_CHECK(check_same_types(context));
  HYPS_TRY(Shape shape, broadcast_shape(context));
  return one_number(context, std::move(shape));
}

Question<Kernel> binary_kernel(BinaryKernel::Function function) {
  return [=](const NodeContext& context) -> Kernel {
    if (context.inputs[0].type != DType::f32) return ReferenceKernel{};
    if (context.inputs.size() == 1) return ViewKernel{};
    return BinaryKernel{function};
  };
}

Question<Values> compared(Comparable what) {
  return [=](const NodeContext& context) -> Values {
    HYPS_CHECK(check_same_types(context));
    const DType type = context.inputs[0].type;
    const bool is_bool = type == DType::boolean;
    if (what != Comparable::anything && is_bool != (what == Comparable::booleans)) {
      return context.unsupported(std::string("inputs of type ") + to_string(type) +
                                 " are not supported");
    }
    HYPS_TRY(Shape shape, broadcast_shape(context));
    return one_output(context, DType::boolean, std::move(shape));
  };
}

}  // namespace hyps::cnn::ops

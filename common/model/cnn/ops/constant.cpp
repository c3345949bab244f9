// Constant: a tensor, a number or a list of numbers held in an attribute.
#include "common/model/cnn/limits.hpp"
#include "common/model/cnn/ops/support/check.hpp"

namespace hyps::cnn::ops {

namespace {

// REQUIRES: there is one attribute.
Tensor held_tensor(const NodeContext& context) {
  const Attribute& attribute = context.node.attributes.begin()->second;
  if (const auto* number = std::get_if<std::int64_t>(&attribute)) {
    return Tensor::integers({}, {*number});
  }
  if (const auto* number = std::get_if<float>(&attribute)) return Tensor::floats({}, {*number});
  if (const auto* list = std::get_if<std::vector<std::int64_t>>(&attribute)) {
    return Tensor::integers({static_cast<std::int64_t>(list->size())}, *list);
  }
  if (const auto* list = std::get_if<std::vector<float>>(&attribute)) {
    return Tensor::floats({static_cast<std::int64_t>(list->size())}, *list);
  }
  return std::get<Tensor>(attribute);
}

Values infer_constant(const NodeContext& context) {
  if (context.node.attributes.size() != 1) {
    return context.error("has " + std::to_string(context.node.attributes.size()) +
                         " values instead of one");
  }
  const Tensor value = held_tensor(context);
  if (const std::string fault = tensor_fault(value); !fault.empty()) return context.error(fault);
  return one_output(context, value.type, value.shape);
}

}  // namespace

Operator constant() {
  using enum AttributeKind;
  const auto reference = [](const NodeContext& context, const Operands& /*inputs*/) {
    return std::vector{held_tensor(context)};
  };
  return {.type = "Constant",
          .forms = {{.inputs = {0, 0}, .attributes = {{"value", tensor}}},
                    {.since = 12,
                     .inputs = {0, 0},
                     .attributes = {{"value", tensor},
                                    {"value_float", real},
                                    {"value_floats", reals},
                                    {"value_int", integer},
                                    {"value_ints", integers}}}},
          .outputs = infer_constant,
          .reference = reference};
}

}  // namespace hyps::cnn::ops

// Operators that combine inputs element by element, broadcast as in numpy.
#pragma once

#include <vector>

#include "common/model/cnn/ops/support/check.hpp"
#include "common/model/cnn/ops/support/elements.hpp"
#include "common/model/cnn/ops/support/rows.hpp"

namespace hyps::cnn::ops {

// Two inputs that are numbers of one type, unless it states its own form and outputs.
Operator broadcasting(const Operator& op);

// The shape all inputs broadcast to.
Result<Shape> broadcast_shape(const NodeContext& context);
// One tensor of that shape; the inputs are numbers of one type.
Values broadcast_inputs(const NodeContext& context);

// Such a tensor of compute(at), for each element; at(i) is where input i has its own.
template <typename Element, typename Compute>
Tensor broadcast_elements(const Operands& inputs, const Value& output, const Compute& compute) {
  std::vector<Shape> shapes;
  for (const Tensor* input : inputs) shapes.push_back(input->shape);
  std::vector<Element> y;
  y.reserve(static_cast<std::size_t>(element_count(output.shape)));
  BroadcastRows(shapes, output.shape).for_each([&](const auto& at) {
    y.push_back(static_cast<Element>(compute(at)));
  });
  return {output.type, output.shape, Blob::of(std::move(y))};
}

// f(a, b) folds all inputs from the left; it takes Wide.
template <typename Element, typename Function>
Tensor fold_inputs(const Operands& inputs, const Value& output, const Function& f) {
  return broadcast_elements<Element>(inputs, output, [&](const auto& at) {
    const auto element = [&](std::size_t i) {
      return Wide<Element>(inputs[i]->values<Element>()[at(i)]);
    };
    auto folded = element(0);
    for (std::size_t i = 1; i < inputs.size(); ++i) folded = f(folded, element(i));
    return folded;
  });
}

// What engines know of float32.
Question<Kernel> binary_kernel(BinaryKernel::Function function);

template <typename Function>
Operator arithmetic(Operator op, BinaryKernel::Function function, const Function& f) {
  op.kernel = binary_kernel(function);
  op.reference = [=](const NodeContext& context, const Operands& inputs) {
    return std::vector{with_element(inputs[0]->type, [&](auto element) {
      return fold_inputs<decltype(element)>(inputs, context.outputs[0], f);
    })};
  };
  return broadcasting(op);
}

enum class Comparable { numbers, anything, booleans };
// One tensor of bool; the inputs are of one type, which is such.
Question<Values> compared(Comparable what);

// holds(a, b), on the elements as they are.
template <typename Function>
Operator comparison(Operator op, Comparable what, const Function& holds) {
  op.outputs = compared(what);
  op.reference = [=](const NodeContext& context, const Operands& inputs) {
    return std::vector{with_element(inputs[0]->type, [&](auto element) {
      const auto a = inputs[0]->values<decltype(element)>();
      const auto b = inputs[1]->values<decltype(element)>();
      return broadcast_elements<std::uint8_t>(
          inputs, context.outputs[0], [&](const auto& at) { return holds(a[at(0)], b[at(1)]); });
    })};
  };
  return broadcasting(op);
}

}  // namespace hyps::cnn::ops

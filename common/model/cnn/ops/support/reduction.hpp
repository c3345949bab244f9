// Operators that reduce axes of one map.
#pragma once

#include <vector>

#include "common/model/cnn/ops/support/check.hpp"
#include "common/model/cnn/ops/support/elements.hpp"
#include "common/model/cnn/ops/support/rows.hpp"

namespace hyps::cnn::ops {

// Which axes of the first input a node reduces. REQUIRES: its outputs were inferred.
using ReducedAxes = std::vector<bool> (*)(const NodeContext&);

// What every such operator shares: its cost, slices and tiles.
Operator reducing(const Operator& op, ReducedAxes axes);

// The first input's shape without those axes, or with extent one there if `keepdims`.
Shape reduced_shape(const NodeContext& context, const std::vector<bool>& reduced);

// step(at, x), for each element x in row-major order, `at` being its place in the output.
template <typename Element = float, typename Step>
void walk_reduced(const Tensor& x, const std::vector<bool>& reduced, const Step& step) {
  Shape kept = x.shape;
  for (std::size_t axis = 0; axis < kept.size(); ++axis) {
    if (reduced[axis]) kept[axis] = 1;
  }
  std::size_t i = 0;
  BroadcastRows({kept}, x.shape).for_each([&](const auto& at) {
    step(at(0), x.values<Element>()[i++]);
  });
}

// ---- Numbers over any axes: Reduce…

// All axes where none is named, unless noop_with_empty_axes.
std::vector<bool> named_axes(const NodeContext& context);
// The axes are an attribute before that opset, an input since.
std::vector<Form> reduction_forms(int input_since);
Operator reduction(const Operator& op);
// Adjacent axes of a float32 tensor have a fast kernel.
Question<Kernel> reduce_kernel(ReduceKernel::Function function);

struct SoFar {
  double operator()(double so_far, double /*n*/) const { return so_far; }
};

// result(so_far, n), after so_far = add(so_far, x) for n elements.
template <typename Add, typename Finish = SoFar>
Operator reduction(Operator op, double start, const Add& add, const Finish& result = {}) {
  op.reference = [=](const NodeContext& context, const Operands& inputs) {
    const Shape& shape = context.outputs[0].shape;
    std::vector<double> sums(static_cast<std::size_t>(element_count(shape)), start);
    walk_reduced(*inputs[0], named_axes(context),
                 [&](std::size_t at, float x) { sums[at] = add(sums[at], x); });
    const double n =
        static_cast<double>(inputs[0]->f32().size()) / static_cast<double>(sums.size());
    std::vector<float> y;
    y.reserve(sums.size());
    for (const double sum : sums) y.push_back(static_cast<float>(result(sum, n)));
    return std::vector{Tensor::floats(shape, std::move(y))};
  };
  return reduction(op);
}

Values infer_reduced_numbers(const NodeContext& context);

// A reduction that also accepts integers, which exporters use on shapes, and empty float32 tensors,
// which reduce to `identity`. `add` takes two values of type Wide.
template <typename Add>
Operator number_reduction(Operator op, double identity, const Add& add) {
  op.outputs = infer_reduced_numbers;
  op = reduction(op, identity, [add](double so_far, double x) { return add(so_far, x); });
  op.reference = [add, floats = op.reference](
                     const NodeContext& context,
                     const Operands& inputs) -> Result<std::vector<Tensor>> {
    const Value& output = context.outputs[0];
    if (output.type == DType::f32) return floats(context, inputs);
    return std::vector{with_element(output.type, [&](auto element) {
      using Element = decltype(element);
      std::vector<Element> y(static_cast<std::size_t>(element_count(output.shape)));
      std::size_t started = 0;  // Outputs are first visited in order.
      walk_reduced<Element>(*inputs[0], named_axes(context), [&](std::size_t at, Element x) {
        y[at] =
            at < started ? static_cast<Element>(add(Wide<Element>(y[at]), Wide<Element>(x))) : x;
        if (at == started) ++started;
      });
      return Tensor{output.type, output.shape, Blob::of(std::move(y))};
    })};
  };
  return op;
}

// ---- Where along one axis the extreme is: ArgMax, ArgMin

std::vector<bool> extreme_axis(const NodeContext& context);
Operator extreme(const Operator& op);

// better(x, best): x is further out than the best so far.
template <typename Better>
Operator extreme(Operator op, const Better& better) {
  op.reference = [=](const NodeContext& context, const Operands& inputs) {
    const Shape& shape = context.outputs[0].shape;
    const auto count = static_cast<std::size_t>(element_count(shape));
    const bool last = context.integer("select_last_index", 0) != 0;
    std::vector<std::int64_t> seen(count, 0);
    std::vector<std::int64_t> where(count, 0);
    with_element(inputs[0]->type, [&]<typename Element>(Element /*element*/) {
      std::vector<Element> best(count);
      walk_reduced<Element>(*inputs[0], extreme_axis(context), [&](std::size_t at, Element value) {
        const std::int64_t index = seen[at]++;
        if (index > 0 && !better(value, best[at]) && !(last && value == best[at])) return;
        best[at] = value;
        where[at] = index;
      });
    });
    return std::vector{Tensor::integers(shape, std::move(where))};
  };
  return extreme(op);
}

}  // namespace hyps::cnn::ops

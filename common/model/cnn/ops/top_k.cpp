// TopK: the k largest or smallest elements along one axis, best first, and where they are. Of equal
// ones the first comes first. k is an attribute before opset 10, a constant input since.
#include <algorithm>
#include <cmath>
#include <numeric>

#include "common/model/cnn/ops/support/check.hpp"
#include "common/model/cnn/ops/support/elements.hpp"
#include "common/model/cnn/ops/support/slicing.hpp"
#include "common/model/cnn/ops/support/tiling.hpp"

namespace hyps::cnn::ops {

namespace {

Result<std::int64_t> count_of(const NodeContext& context, std::int64_t extent) {
  HYPS_TRY(const auto list, listed_integers(context, "k", 1, {context.integer("k", -1)}));
  if (list.size() == 1 && list[0] >= 0 && list[0] <= extent) return list[0];
  return context.error("k is " + (list.size() == 1 ? std::to_string(list[0]) : to_string(list)) +
                       ", the axis has " + std::to_string(extent) + " elements");
}

Values infer_best(const NodeContext& context) {
  HYPS_CHECK(check_number(context));
  HYPS_TRY(const std::size_t axis, axis_of(context, -1));
  Shape shape = context.shape(0);
  HYPS_TRY(shape[axis], count_of(context, shape[axis]));
  HYPS_TRY(std::vector<Value> outputs, one_moved(context, shape));
  HYPS_TRY(const std::vector<Value> places, one_output(context, DType::i64, shape));
  outputs.push_back(places[0]);
  return outputs;
}

// NaN is last.
double rank_of(double x, bool largest) {
  if (std::isnan(x)) return -HUGE_VAL;
  return largest ? x : -x;
}
Integer rank_of(Integer x, bool largest) { return largest ? x.value : ~x.value; }

template <typename Element>
std::vector<Tensor> best_of(const NodeContext& context, const Tensor& x) {
  const std::size_t axis = axis_of(context, -1).value();
  const bool largest = context.integer("largest", 1) != 0;
  const Value& output = context.outputs[0];
  const auto from = x.values<Element>();
  const auto step = static_cast<std::size_t>(extent_product(x.shape, axis + 1, x.shape.size()));
  const auto count = static_cast<std::size_t>(output.shape[axis]);
  std::vector<Element> values(static_cast<std::size_t>(element_count(output.shape)));
  std::vector<std::int64_t> places(values.size());
  std::vector<std::int64_t> order(static_cast<std::size_t>(x.shape[axis]));
  for (std::size_t run = 0; run * count < values.size(); ++run) {
    const std::size_t outer = run / step;
    const auto at = [&](std::int64_t i) {
      return from[(outer * order.size() + static_cast<std::size_t>(i)) * step + run % step];
    };
    const auto before = [&](std::int64_t a, std::int64_t b) {
      const auto rank_a = rank_of(Wide<Element>(at(a)), largest);
      const auto rank_b = rank_of(Wide<Element>(at(b)), largest);
      return rank_a > rank_b || (rank_a == rank_b && a < b);
    };
    std::iota(order.begin(), order.end(), 0);
    std::partial_sort(order.begin(), order.begin() + static_cast<std::ptrdiff_t>(count),
                      order.end(), before);
    for (std::size_t i = 0; i < count; ++i) {
      const std::size_t to = (outer * count + i) * step + run % step;
      values[to] = at(order[i]);
      places[to] = order[i];
    }
  }
  return {{x.type, output.shape, Blob::of(std::move(values))},
          Tensor::integers(output.shape, std::move(places))};
}

std::vector<Tensor> find_best(const NodeContext& context, const Operands& inputs) {
  if (element_count(context.outputs[0].shape) == 0) {
    return {{inputs[0]->type, context.outputs[0].shape, {}},
            Tensor::integers(context.outputs[0].shape, {})};
  }
  return with_element(inputs[0]->type, [&](auto element) {
    return best_of<decltype(element)>(context, *inputs[0]);
  });
}

// Along the other axes.
std::optional<NodeSlice> slice_best(const NodeContext& context, int axis, Range range) {
  if (axis == static_cast<int>(axis_of(context, -1).value())) return std::nullopt;
  return slice_first_input(context, axis, range);
}

std::optional<NodeTile> tile_best(const NodeContext& context, const Region& output) {
  if (axis_of(context, -1).value() >= 2) return std::nullopt;
  return tile_first_input(context, output);
}

}  // namespace

Operator top_k() {
  using enum AttributeKind;
  const AttributeRule axis{"axis", integer};
  return {.type = "TopK",
          .forms = {{.attributes = {axis, {"k", integer}}, .outputs = 2},
                    {.since = 10, .inputs = {2, 2}, .attributes = {axis}, .outputs = 2},
                    {.since = 11,
                     .inputs = {2, 2},
                     .attributes = {axis, {"largest", integer}, {"sorted", integer}},
                     .outputs = 2}},
          .required_outputs = 2,
          .outputs = infer_best,
          .flops = input_elements,
          .reference = find_best,
          .slice = slice_best,
          .tile = tile_best};
}

}  // namespace hyps::cnn::ops

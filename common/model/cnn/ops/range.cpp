// Range: numbers from `start` towards `limit` by `delta`, all constants, so it always folds. Since
// opset 11.
#include <algorithm>
#include <array>
#include <cmath>

#include "common/model/cnn/limits.hpp"
#include "common/model/cnn/ops/support/check.hpp"
#include "common/model/cnn/ops/support/elements.hpp"

namespace hyps::cnn::ops {

namespace {

Status check_constant(const NodeContext& context, std::size_t input, const char* what) {
  const Value& value = context.inputs[input];
  if (element_count(value.shape) != 1 || value.type != context.inputs[0].type) {
    return context.error(std::string(what) + " is " + to_string(value.type) + " " +
                         to_string(value.shape) + " instead of one " +
                         to_string(context.inputs[0].type));
  }
  if (context.constants[input] != nullptr) return {};
  return context.unsupported(std::string(what) + " ('" + value.name + "') must be a constant");
}

// Start, limit and delta.
template <typename Number>
std::array<Number, 3> terms_of(const NodeContext& context) {
  const auto term = [&](std::size_t i) { return element_as<Number>(*context.constants[i], 0); };
  return {term(0), term(1), term(2)};
}

// At most one more than any tensor may have.
std::int64_t count_of_integers(const NodeContext& context) {
  const auto [start, limit, delta] = terms_of<Integer>(context);
  if (delta > 0 ? limit <= start : limit >= start) return 0;
  const std::uint64_t span = (delta > 0 ? limit - start : start - limit).bits();
  const std::uint64_t step = abs(delta).bits();
  return static_cast<std::int64_t>(
      std::min((span - 1) / step + 1, static_cast<std::uint64_t>(kMaxTensorBytes) + 1));
}

std::int64_t count_of_floats(const NodeContext& context) {
  const auto [start, limit, delta] = terms_of<double>(context);
  const double count = std::ceil((limit - start) / delta);
  if (!(count > 0)) return 0;
  return static_cast<std::int64_t>(std::min(count, static_cast<double>(kMaxTensorBytes) + 1));
}

Values infer_series(const NodeContext& context) {
  const DType type = context.inputs[0].type;
  if (type != DType::f32 && type != DType::i64 && type != DType::i32) {
    return context.unsupported("only float32, int32 and int64 are supported");
  }
  HYPS_CHECK(check_constant(context, 0, "start"));
  HYPS_CHECK(check_constant(context, 1, "limit"));
  HYPS_CHECK(check_constant(context, 2, "delta"));
  if (terms_of<double>(context)[2] == 0) return context.error("delta is 0");
  return one_moved(context,
                   {type == DType::f32 ? count_of_floats(context) : count_of_integers(context)});
}

template <typename Element>
Tensor series(const NodeContext& context) {
  using Number = Wide<Element>;
  const std::array<Number, 3> terms = terms_of<Number>(context);
  const Value& output = context.outputs[0];
  std::vector<Element> values;
  for (std::int64_t i = 0; i < output.shape[0]; ++i) {
    values.push_back(static_cast<Element>(terms[0] + static_cast<Number>(i) * terms[2]));
  }
  return {output.type, output.shape, Blob::of(std::move(values))};
}

}  // namespace

Operator range() {
  const auto reference = [](const NodeContext& context, const Operands& /*inputs*/) {
    return std::vector{with_element(
        context.outputs[0].type, [&](auto element) { return series<decltype(element)>(context); })};
  };
  return {.type = "Range",
          .opset_min = 11,
          .forms = {{.inputs = {3, 3}}},
          .outputs = infer_series,
          .reference = reference};
}

}  // namespace hyps::cnn::ops

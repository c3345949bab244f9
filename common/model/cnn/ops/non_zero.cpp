// NonZero: where a tensor is not 0, a column of indices each. As many as there are: the output is
// as long as data says. Since opset 9.
#include "common/model/cnn/limits.hpp"
#include "common/model/cnn/ops/support/check.hpp"
#include "common/model/cnn/ops/support/elements.hpp"
#include "common/model/cnn/ops/support/position.hpp"

namespace hyps::cnn::ops {

namespace {

Values infer_places(const NodeContext& context) {
  HYPS_CHECK(check_rank(context, 0, 1, kMaxRank));
  const Shape& shape = context.shape(0);
  return one_output(context, DType::i64, {std::ssize(shape), element_count(shape)});
}

std::vector<Tensor> find_places(const NodeContext& context, const Operands& inputs) {
  const Shape& shape = context.shape(0);
  std::vector<std::vector<std::int64_t>> places(shape.size());
  std::size_t i = 0;
  for_each_position(shape, [&](const Shape& position) {
    if (element_as<double>(*inputs[0], i++) == 0) return;
    for (std::size_t axis = 0; axis < shape.size(); ++axis) places[axis].push_back(position[axis]);
  });
  std::vector<std::int64_t> all;
  for (const auto& along : places) all.insert(all.end(), along.begin(), along.end());
  return {Tensor::integers({std::ssize(shape), std::ssize(places[0])}, std::move(all))};
}

}  // namespace

Operator non_zero() {
  return {.type = "NonZero",
          .opset_min = 9,
          .measured_axis = 1,
          .outputs = infer_places,
          .flops = input_elements,
          .reference = find_places};
}

}  // namespace hyps::cnn::ops

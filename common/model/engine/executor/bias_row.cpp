#include "common/model/engine/executor/bias_row.hpp"

namespace hyps::engine {

BiasRow bias_row(const Builder& builder, const Group& group, float beta, std::int64_t columns) {
  // fuse() stores an absorbed bias as a shift, with a scale of 1.
  if (group.scaling) return {true, group.scaling->shift};
  const auto& inputs = group.head.inputs;
  if (inputs.size() < 3 || inputs[2].empty()) return {};
  const auto found = builder.graph().weights.find(inputs[2]);
  if (found == builder.graph().weights.end()) return {false, {}};
  const auto values = found->second.f32();
  const auto& shape = found->second.shape;
  const bool full_row = !shape.empty() && shape.back() == columns &&
                        static_cast<std::int64_t>(values.size()) == columns;
  if (!full_row && values.size() != 1) return {false, {}};
  BiasRow row;
  for (std::size_t i = 0; i < static_cast<std::size_t>(columns); ++i) {
    row.values.push_back(beta * values[values.size() == 1 ? 0 : i]);
  }
  return row;
}

BufferId pack_neurons(Builder& builder, const cnn::Tensor& weights, const cnn::MatMulKernel& kernel,
                      const cnn::Range& range) {
  const auto depth = weights.shape[kernel.transpose_b ? 1 : 0];
  const auto want = plain_desc({range.size(), depth});
  if (kernel.transpose_b)
    return builder.packed(weights, range.begin * depth, want, want, kernel.alpha);
  const auto have = strided_desc({range.size(), depth}, {1, weights.shape[1]});
  return builder.packed(weights, range.begin, have, want, kernel.alpha);
}

}  // namespace hyps::engine

// What a matrix product and its weights share among engines' kernels.
#pragma once

#include <vector>

#include "common/model/engine/executor/builder.hpp"
#include "common/model/engine/program.hpp"

namespace hyps::engine {

// beta * c as a row of `columns`, where c is a constant that is one; an empty row without c.
struct BiasRow {
  bool possible = true;
  std::vector<float> values;
};
BiasRow bias_row(const Builder& builder, const Group& group, float beta, std::int64_t columns);

// The weights of some neurons, one neuron after another. REQUIRES: a matrix.
BufferId pack_neurons(Builder& builder, const cnn::Tensor& weights, const cnn::MatMulKernel& kernel,
                      const cnn::Range& range);

}  // namespace hyps::engine

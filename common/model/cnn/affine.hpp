// Arithmetic with a constant, as exporters write a bias, a gain or a frozen batch norm.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "common/model/cnn/graph.hpp"
#include "common/model/cnn/kernel.hpp"

namespace hyps::cnn {

// The function of these two operands as a scale and a shift for each index of `axis`. It is empty
// unless one of them is a constant with one value in all, or one for each index.
std::optional<AffineKernel> as_affine(const Graph& graph, BinaryKernel::Function function,
                                      const std::vector<std::string>& operands, std::size_t axis);

}  // namespace hyps::cnn

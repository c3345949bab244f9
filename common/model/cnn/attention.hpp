// Finds attention in a graph, so that engines can compute it a few queries at a time, and planners
// need not count its whole score matrix (README.md, "Attention").
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "common/model/cnn/graph.hpp"

namespace hyps::cnn {

// Smaller score matrices are computed whole. A block of a larger one takes no more than this.
inline constexpr std::int64_t kAttentionBlockBytes = std::int64_t{4} << 20U;

// result = softmax(adjusted(queries * keys)) * values
struct Attention {
  struct Matrix {
    std::string name;
    bool is_transposed = false;  // Its last two axes must be swapped for the formula above.
  };
  struct Adjustment {
    // With a condition as its operand, a score is replaced by `filler`.
    enum class Kind { add, subtract, multiply, divide, fill_if, fill_unless };
    Kind kind = Kind::add;
    std::string operand;
    Shape view;  // The shape in which the scores meet the operand. Its last axes span the keys.
    float filler = 0;
  };

  Matrix queries;
  Matrix keys;
  Matrix values;
  Matrix result;
  Shape scores;                         // [..., queries, keys]
  std::vector<Adjustment> adjustments;  // In order.
  bool clears_nan = false;              // A query whose keys are all masked gives zeros.
  // In ascending order. The last one makes the result, and no other value leaves them.
  std::vector<std::size_t> nodes;

  [[nodiscard]] std::vector<std::string> inputs() const;
};

// REQUIRES: infer_shapes succeeded.
std::vector<Attention> find_attentions(const Graph& graph);

}  // namespace hyps::cnn

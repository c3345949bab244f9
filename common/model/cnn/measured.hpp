// Shapes that data decides: NonMaxSuppression gives as many rows as it finds, and so does all that
// follows from it. Such nodes come last in a graph, and the shapes of their values are the most
// that they can be. A run works out the real ones node by node.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "common/model/cnn/graph.hpp"
#include "common/model/cnn/operator.hpp"

namespace hyps::cnn {

// Moves these nodes behind the others, each kind in the order it has. The number of the others.
std::size_t put_measured_last(Graph& graph);

// Infers them one after another. They must fit where the most is found, and where nothing is.
class MeasuredShapes {
 public:
  Values infer(const Operator& op, const NodeContext& context);
  [[nodiscard]] Status check_output(const Value& output) const;

 private:
  // What follows if so much is found. Constants are those that follow from shapes alone.
  struct Case {
    std::map<std::string, Value> values;
    std::map<std::string, Tensor> constants;
    std::int64_t constant_bytes = 0;
  };
  static Result<std::vector<Value>> suppose(const Operator& op, NodeContext context, bool nothing,
                                            Case& so_far);
  Case most_;
  Case nothing_;
};

// What such a node gives for these tensors, whose own shapes count.
Result<std::vector<Tensor>> run_measured(const NodeContext& context, const Operands& inputs);

// Outside of a run a tensor is as large as its value says. What it lacks along an axis is filled
// with numbers that no run computes, so that it can be told from the rest and left out again.
Result<Tensor> filled_up(const Tensor& tensor, const Value& value);
Tensor without_filling(const Tensor& tensor);

}  // namespace hyps::cnn

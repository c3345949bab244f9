// Builds a graph node by node, inferring shapes and folding constants as it goes. The first error
// is kept in status() and later nodes are ignored, so callers can nest calls and check once.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "common/model/cnn/measured.hpp"

namespace hyps::onnx {

using Names = std::vector<std::string>;
using Attributes = std::map<std::string, cnn::Attribute>;

class GraphBuilder {
 public:
  // Starts with the name, opset, inputs and outputs of `source`. `weight_bytes` sets the budget.
  GraphBuilder(const cnn::Graph& source, std::int64_t weight_bytes);

  // Adds a node, renaming it and its outputs where their names are taken. Returns the outputs.
  Names add(cnn::Node node);
  // Adds a node with one output, named after the node that set_origin() was last given.
  std::string add(const std::string& op, Names inputs, Attributes attributes = {});
  void set_origin(const cnn::Node& node) { origin_ = node.name; }

  std::string add_weight(const std::string& name, cnn::Tensor tensor);
  void set_scales(const std::string& weight, cnn::Tensor scales);
  std::string scalar(float value);
  std::string list(const std::vector<std::int64_t>& values);
  std::string cast(const std::string& x, cnn::DType type);
  std::string reshape(const std::string& x, const cnn::Shape& shape);
  std::string concat(Names parts, std::int64_t axis);
  // Adds Squeeze or Unsqueeze in the form of the graph's opset.
  std::string with_axis(const std::string& op, const std::string& x, std::int64_t axis);

  // Takes memory for a computed constant from the budget; false if too little is left.
  bool reserve(std::int64_t bytes);

  [[nodiscard]] int opset() const { return graph_.opset; }
  [[nodiscard]] const Status& status() const { return status_; }
  void fail(const Error& error);
  // A float32 scalar if there is no such value, as after an error.
  [[nodiscard]] cnn::Value value(const std::string& name) const;
  // Returns nullptr unless the value is a constant.
  [[nodiscard]] const cnn::Tensor* constant(const std::string& name) const;
  // The inputs of the node that computes the value, or none if its operator is not `op`.
  [[nodiscard]] Names operands_of(const std::string& name, const std::string& op) const;
  // Checks a node that is about to be lowered. The context has no outputs.
  [[nodiscard]] Result<cnn::NodeContext> check(const cnn::Node& node, const cnn::Form& form) const;

  // `results` are the values of the graph's outputs. Nodes that none of them needs are left to
  // cnn::fold_constants().
  Result<cnn::Graph> finish(const Names& results);

 private:
  std::string unique(std::set<std::string>& taken, const std::string& wanted);
  Status append(const cnn::Node& node);
  Result<bool> fold(const cnn::Operator& op, const cnn::NodeContext& context);

  cnn::Graph graph_;
  cnn::MeasuredShapes measured_;
  std::map<std::string, std::size_t> producers_;
  std::set<std::string> value_names_;
  std::set<std::string> node_names_;
  std::int64_t renamed_ = 0;
  std::string origin_;
  std::int64_t bytes_left_;
  std::int64_t flops_left_ = std::int64_t{1} << 32U;
  Status status_;
};

}  // namespace hyps::onnx

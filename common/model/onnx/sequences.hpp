// Sequences exist only while a model loads, as lists of the names of their tensors.
#pragma once

#include "common/model/onnx/graph_builder.hpp"

namespace hyps::onnx {

class Sequences {
 public:
  explicit Sequences(GraphBuilder& builder) : builder_(builder) {}

  [[nodiscard]] bool contains(const std::string& name) const { return lists_.contains(name); }
  // Evaluates a sequence operator and returns the name of its result.
  Result<std::string> lower(const cnn::Node& node);

 private:
  Result<std::string> store(const cnn::NodeContext& context, Names list);
  Result<std::string> split(const cnn::NodeContext& context);
  Result<std::string> access(const cnn::NodeContext& context, Names list);

  GraphBuilder& builder_;
  std::map<std::string, Names> lists_;
  std::size_t entries_ = 0;
};

}  // namespace hyps::onnx

// Lowers the operators of QDQ, QOperator and dynamically quantised models to float32 operators.
#pragma once

#include "common/model/onnx/onnx.hpp"
#include "common/model/onnx/quantisation.hpp"

namespace hyps::onnx {

class QuantisedOperators {
 public:
  QuantisedOperators(GraphBuilder& builder, Quantisation& tensors, Int8Weights int8)
      : builder_(builder), tensors_(tensors), int8_(int8) {}

  // Adds a quantised operator.
  Result<Names> lower(const cnn::Node& node);
  // Adds an ordinary operator, which may read quantised tensors.
  Result<Names> add(cnn::Node node);

 private:
  // The positions of a QOperator node's inputs. Each operand is followed by its scale and zero
  // point.
  struct Layout {
    std::string op;
    std::vector<std::size_t> operands;
    std::size_t output_scale = 0;
    std::size_t bias = 0;  // 0: the operator has none
  };
  static Layout layout_of(const cnn::Node& node);

  Result<Names> lower_conversion(const cnn::Node& node);
  Result<Names> lower_integer_product(const cnn::Node& node);
  [[nodiscard]] bool can_keep_weights(const cnn::Node& node) const;
  std::string add_int8_product(const cnn::Node& node, const std::string& x);
  Result<Names> lower_qoperator(const cnn::Node& node);
  Result<Names> lower_cast(const cnn::Node& node);
  void cancel_dynamic_scale(cnn::Node& node) const;
  std::string softmax(const cnn::NodeContext& context, const std::string& x);

  GraphBuilder& builder_;
  Quantisation& tensors_;
  Int8Weights int8_;
  std::set<std::string> dynamic_scales_;
};

}  // namespace hyps::onnx

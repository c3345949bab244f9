// Files that ONNX Runtime's optimiser wrote.
#include <cmath>

#include "tests/unit/onnx/messages.hpp"

namespace hyps::onnx::test {
namespace {

using testing::ElementsAre;
using testing::FloatNear;
using testing::Pointwise;

::onnx::AttributeProto& add_attribute(::onnx::NodeProto& node, const char* name,
                                      ::onnx::AttributeProto::AttributeType type) {
  auto& attribute = *node.add_attribute();
  attribute.set_name(name);
  attribute.set_type(type);
  return attribute;
}

void set_activation(::onnx::NodeProto& node, const std::string& function,
                    const std::vector<float>& parameters = {}) {
  add_attribute(node, "activation", ::onnx::AttributeProto::STRING).set_s(function);
  if (parameters.empty()) return;
  auto& list = add_attribute(node, "activation_params", ::onnx::AttributeProto::FLOATS);
  list.mutable_floats()->Add(parameters.begin(), parameters.end());
}

class Optimised : public Loading {
 protected:
  // x [1,1,1,4]; y = the operator of com.microsoft on x and `inputs`.
  ::onnx::NodeProto& start(const char* op, std::vector<std::string> inputs, int opset = 13) {
    model_ = empty_model(opset);
    add_value(*model_.mutable_graph()->mutable_input(), "x", {1, 1, 1, 4});
    add_value(*model_.mutable_graph()->mutable_output(), "y", {1, 1, 1, 4});
    inputs.insert(inputs.begin(), "x");
    auto& node = add_node(model_, op, inputs, "y");
    node.set_domain("com.microsoft");
    return node;
  }
  std::vector<std::string> operators() {
    const auto graph = load_model(model_);
    EXPECT_THAT(graph, Succeeds());
    std::vector<std::string> names;
    if (graph) {
      for (const cnn::Node& node : graph->nodes) names.push_back(node.op);
    }
    return names;
  }
  // Of x = -2, -1, 1, 2.
  std::vector<float> values() {
    const auto graph = load_model(model_);
    EXPECT_THAT(graph, Succeeds());
    if (!graph) return {};
    const auto outputs =
        cnn::run_reference(*graph, {cnn::Tensor::floats({1, 1, 1, 4}, {-2, -1, 1, 2})});
    EXPECT_THAT(outputs, Succeeds());
    if (!outputs) return {};
    return {outputs->at(0).f32().begin(), outputs->at(0).f32().end()};
  }

  ModelProto model_;
};

TEST_F(Optimised, AConvolutionHasItsSummandAndActivationAgain) {
  auto& node = start("FusedConv", {"w", "", "x"});
  set_activation(node, "LeakyRelu", {0.5F});
  set_raw(add_weight(model_, "w", {1, 1, 1, 1}), {3});
  EXPECT_THAT(operators(), ElementsAre("Conv", "Add", "LeakyRelu"));
  EXPECT_THAT(values(), ElementsAre(-4, -2, 4, 8));
}

TEST_F(Optimised, ClipTakesItsBoundsAsItsOpsetDoes) {
  for (const int opset : {10, 13}) {
    auto& node = start("FusedConv", {"w"}, opset);
    set_activation(node, "Clip", {-1.5F, 0.5F});
    set_raw(add_weight(model_, "w", {1, 1, 1, 1}), {1});
    EXPECT_THAT(values(), ElementsAre(-1.5, -1, 0.5, 0.5)) << opset;
  }
}

TEST_F(Optimised, AConvolutionWithoutActivationIsOne) {
  start("FusedConv", {"w"});
  set_raw(add_weight(model_, "w", {1, 1, 1, 1}), {1});
  EXPECT_THAT(operators(), ElementsAre("Conv"));
}

TEST_F(Optimised, GeluIsMadeOfErf) {
  start("Gelu", {});
  EXPECT_THAT(values(),
              Pointwise(FloatNear(1e-6F), {-0.0455003F, -0.1586553F, 0.8413447F, 1.9544997F}));
}

TEST_F(Optimised, QuickGeluIsMadeOfSigmoid) {
  auto& node = start("QuickGelu", {});
  add_attribute(node, "alpha", ::onnx::AttributeProto::FLOAT).set_f(1);
  EXPECT_THAT(operators(), ElementsAre("Sigmoid", "Mul"));
  EXPECT_THAT(values(),
              Pointwise(FloatNear(1e-6F), {-0.2384058F, -0.2689414F, 0.7310586F, 1.7615942F}));
}

TEST_F(Optimised, WhatIsMalformedOrUnknownIsRefusedWithAWayOut) {
  const std::string way_out = "use the original file";
  auto& node = start("FusedConv", {"w"});
  add_attribute(node, "activation", ::onnx::AttributeProto::INT).set_i(1);
  set_raw(add_weight(model_, "w", {1, 1, 1, 1}), {1});
  EXPECT_THAT(load_model(model_), FailsWith(ErrorKind::unsupported, way_out));
  start("SkipLayerNormalization", {"x"});
  EXPECT_THAT(load_model(model_), FailsWith(ErrorKind::unsupported, way_out));
  set_activation(start("FusedConv", {"w"}), "Conjure");
  set_raw(add_weight(model_, "w", {1, 1, 1, 1}), {1});
  EXPECT_THAT(load_model(model_), FailsWith(ErrorKind::unsupported, "operator Conjure"));
}

}  // namespace
}  // namespace hyps::onnx::test

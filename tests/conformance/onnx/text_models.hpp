// Test models written in ONNX's text syntax.
#pragma once

#ifndef ONNX_ML
#define ONNX_ML 1
#define ONNX_NAMESPACE onnx
#endif
#include <gmock/gmock.h>
#include <onnx/defs/parser.h>

#include <stdexcept>

#include "common/base/file.hpp"
#include "common/model/cnn/measured.hpp"
#include "common/model/onnx/onnx.hpp"
#include "tests/support/in_pieces.hpp"

namespace hyps::conformance {

using Floats = std::vector<float>;

// Ends the test if there is no value.
template <typename T>
T checked(Result<T> result) {
  if (!result) throw std::runtime_error(result.error().message);
  return std::move(result).value();
}

// Inputs after the first become random weights, float or 8-bit. "_" is an omitted input or output.
inline Result<cnn::Graph> load_text(const std::string& text, int opset = 17,
                                    onnx::Rounding rounding = onnx::Rounding::reproducible) {
  ::onnx::ModelProto model;
  model.set_ir_version(8);
  model.add_opset_import()->set_version(opset);
  auto& graph = *model.mutable_graph();
  const auto parsed = ::onnx::OnnxParser::Parse(graph, ("model " + text).c_str());
  if (!parsed.IsOK()) throw std::runtime_error(parsed.ErrorMessage());
  for (auto& node : *graph.mutable_node()) {
    for (auto* names : {node.mutable_input(), node.mutable_output()}) {
      std::replace(names->begin(), names->end(), std::string("_"), std::string());
    }
  }
  Random random(1);
  for (int i = 1; i < graph.input_size(); ++i) {
    const auto& type = graph.input(i).type().tensor_type();
    auto& weight = *graph.add_initializer();
    weight.set_name(graph.input(i).name());
    weight.set_data_type(type.elem_type());
    for (const auto& dim : type.shape().dim()) weight.add_dims(dim.dim_value());
    for (auto n = cnn::element_count({weight.dims().begin(), weight.dims().end()}); n > 0; --n) {
      if (type.elem_type() == ::onnx::TensorProto::FLOAT) {
        weight.add_float_data(random.uniform(0.5F, 1));
      } else {
        weight.mutable_raw_data()->push_back(static_cast<char>(random.below(256)));
      }
    }
  }
  const TemporaryFolder folder;
  HYPS_CHECK(write_file(folder.path() / "model.onnx", model.SerializeAsString()));
  return onnx::load(folder.path() / "model.onnx", {}, {}, rounding);
}

inline std::string refusal_of(const std::string& text, int opset = 17) {
  const auto graph = load_text(text, opset);
  return graph ? "" : graph.error().message;
}

// Saves and reloads the graph, as a bundle does, and returns the fast engine's first output.
inline Floats compute(const cnn::Graph& graph, const Floats& x) {
  const TemporaryFolder folder;
  EXPECT_TRUE(onnx::save(graph, folder.path() / "model.onnx").ok());
  const auto outputs = checked(test::run_whole(checked(onnx::load(folder.path() / "model.onnx")),
                                               {cnn::Tensor::floats(graph.inputs[0].shape, x)},
                                               *engine::make_onednn_engine(1)));
  const cnn::Tensor y = cnn::without_filling(outputs[0]);
  return {y.f32().begin(), y.f32().end()};
}

inline auto is_near(const Floats& expected) {
  return testing::Pointwise(testing::FloatNear(1e-4F), expected);
}

}  // namespace hyps::conformance

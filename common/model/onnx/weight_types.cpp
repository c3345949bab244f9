#include "common/model/onnx/weight_types.hpp"

#include <onnx/onnx_pb.h>

#include "common/model/cnn/fp16.hpp"

namespace hyps::onnx {

namespace {

// The names that are read in any other way than as the second input of these operators.
std::set<std::string> names_with_other_uses(const cnn::Graph& graph,
                                            const std::set<std::string>& operators) {
  std::set<std::string> names;
  for (const cnn::Value& output : graph.outputs) names.insert(output.name);
  for (const cnn::Node& node : graph.nodes) {
    for (std::size_t i = 0; i < node.inputs.size(); ++i) {
      if (i != 1 || !operators.contains(node.op)) names.insert(node.inputs[i]);
    }
  }
  return names;
}

// save() follows each fp16 weight with a Cast to float32, whose output has the weight's name.
void fold_fp16_casts(cnn::Graph& graph) {
  std::set<std::string> outputs;
  for (const cnn::Value& output : graph.outputs) outputs.insert(output.name);
  std::erase_if(graph.nodes, [&](const cnn::Node& node) {
    const auto to = node.attributes.find("to");
    const auto* type =
        to == node.attributes.end() ? nullptr : std::get_if<std::int64_t>(&to->second);
    if (node.op != "Cast" || node.inputs.size() != 1 || node.outputs.size() != 1 ||
        type == nullptr || *type != ::onnx::TensorProto::FLOAT) {
      return false;
    }
    const auto weight = graph.weights.find(node.inputs[0]);
    return weight != graph.weights.end() && weight->second.type == cnn::DType::f16 &&
           !outputs.contains(node.outputs[0]) &&
           graph.weights.emplace(node.outputs[0], weight->second).second;
  });
}

void convert_all_fp16(SourceGraph& source) {
  for (auto& [name, weight] : source.graph.weights) weight = cnn::to_fp32(weight);
  for (SourceGraph& child : source.subgraphs) convert_all_fp16(child);
}

}  // namespace

void settle_weight_types(SourceGraph& source) {
  // A subgraph can read any outer weight. save() writes none.
  if (!source.subgraphs.empty()) return convert_all_fp16(source);
  cnn::Graph& graph = source.graph;
  fold_fp16_casts(graph);
  const auto not_factors =
      names_with_other_uses(graph, {"Conv", "ConvTranspose", "Gemm", "MatMul"});
  const auto not_integer =
      names_with_other_uses(graph, {"DynamicConv", "DynamicMatMul", "Int8MatMul", "IntegerConv"});
  for (auto& [name, weight] : graph.weights) {
    if (not_factors.contains(name)) weight = cnn::to_fp32(weight);
    if (!not_integer.contains(name) && source.int8_weights.erase(name) > 0) {
      weight.type = cnn::DType::i8;
    }
  }
}

}  // namespace hyps::onnx

#include <set>

#include "common/model/onnx/external_data.hpp"
#include "common/model/onnx/inline_weights.hpp"
#include "common/model/onnx/model_file.hpp"
#include "common/model/onnx/onnx.hpp"
#include "common/model/onnx/read_graph.hpp"
#include "common/model/onnx/read_inputs.hpp"
#include "common/model/onnx/topology.hpp"
#include "common/model/onnx/weight_types.hpp"

namespace hyps::onnx {

namespace {

Result<cnn::Graph> load_model(const std::filesystem::path& file, GivenInputs given,
                              const ShapeOf& shape_of, Rounding rounding, Int8Weights int8,
                              bool keep_fp16 = false) {
  HYPS_TRY(::onnx::ModelProto model, read_model(file));
  if (shape_of) ask_for_shapes(model.graph(), shape_of, given);
  ExternalFiles files(file, keep_fp16);
  HYPS_TRY(SourceGraph source, read_graph(*model.mutable_graph(), opset_of(model), files, given));
  HYPS_CHECK(check_and_sort(source.graph));
  settle_weight_types(source);
  HYPS_TRY(cnn::Graph graph, lower(std::move(source), rounding, int8));
  if (graph.name.empty()) graph.name = file.stem().string();
  // Reshape and its like need their constants before shapes can be inferred.
  HYPS_CHECK(cnn::fold_constants(graph));
  HYPS_CHECK(cnn::infer_shapes(graph));
  HYPS_CHECK(cnn::fold_constants(graph));
  return graph;
}

Status collect(const ::onnx::TensorProto& tensor, std::set<std::string>& names) {
  if (!is_external(tensor)) return {};
  HYPS_TRY(const ExternalPlace place, external_place(tensor));
  names.insert(place.location);
  return {};
}

Status collect(const ::onnx::GraphProto& graph, std::set<std::string>& names) {
  for (const auto& weight : graph.initializer()) HYPS_CHECK(collect(weight, names));
  for (const auto& node : graph.node()) {
    for (const auto& attribute : node.attribute()) {
      if (attribute.has_t()) HYPS_CHECK(collect(attribute.t(), names));
      if (attribute.has_g()) HYPS_CHECK(collect(attribute.g(), names));
    }
  }
  return {};
}

Result<std::vector<std::string>> list_external_files(const std::filesystem::path& file) {
  HYPS_TRY(const ::onnx::ModelProto model, read_model(file));
  std::set<std::string> names;
  HYPS_CHECK(collect(model.graph(), names));
  names.erase(kOwnFile);
  return std::vector<std::string>(names.begin(), names.end());
}

}  // namespace

Result<cnn::Graph> load(const std::filesystem::path& file, const GivenInputs& given,
                        const ShapeOf& shape_of, Rounding rounding, Int8Weights int8) {
  auto graph = load_model(file, given, shape_of, rounding, int8);
  if (!graph) return graph.error().about(file.string());
  return graph;
}

Result<cnn::Graph> load_keeping_fp16(const std::filesystem::path& file) {
  auto graph =
      load_model(file, {}, {}, Rounding::reproducible, Int8Weights::widened, /*keep_fp16=*/true);
  if (!graph) return graph.error().about(file.string());
  return graph;
}

Result<std::vector<std::string>> external_files(const std::filesystem::path& file) {
  auto names = list_external_files(file);
  if (!names) return names.error().about(file.string());
  return names;
}

}  // namespace hyps::onnx

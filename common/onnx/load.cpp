#include <algorithm>
#include <set>

#include "common/base/widened.hpp"
#include "common/cnn/operator.hpp"
#include "common/cnn/round_weights.hpp"
#include "common/onnx/external_data.hpp"
#include "common/onnx/load_unmade.hpp"
#include "common/onnx/model_file.hpp"
#include "common/onnx/onnx.hpp"
#include "common/onnx/read_graph.hpp"
#include "common/onnx/read_inputs.hpp"
#include "common/onnx/topology.hpp"

namespace hyps::onnx {

namespace {

bool passes_floats_on(const cnn::Node& node) {
  const auto to = node.attributes.find("to");
  if (node.op != "Cast" || to == node.attributes.end()) return false;
  const auto* type = std::get_if<std::int64_t>(&to->second);
  return type != nullptr && *type == ::onnx::TensorProto::FLOAT;
}

// Whether folding will read no weights: it evaluates what depends on constants alone, and of that
// there are only casts that pass floats on. So it is in the files of partitions.
bool is_folded(const cnn::Graph& graph) {
  std::set<std::string> constants;
  for (const auto& [name, tensor] : graph.weights) constants.insert(name);
  for (const cnn::Node& node : graph.nodes) {
    const cnn::Operator* op = cnn::find_operator(node.op);
    const auto is_constant = [&](const std::string& name) {
      return name.empty() || constants.contains(name);
    };
    const bool needs_no_input = op != nullptr && op->reads_shapes_only;
    if (!needs_no_input && !std::ranges::all_of(node.inputs, is_constant)) continue;
    if (!passes_floats_on(node)) return false;
    constants.insert(node.outputs.begin(), node.outputs.end());
  }
  return true;
}

void make_floats_of(const cnn::Graph& graph, const std::set<std::string>& but) {
  for (const auto& [name, tensor] : graph.weights) {
    if (!but.contains(name)) make_floats(tensor.data.bytes());
  }
}

Result<cnn::Graph> load_model(const std::filesystem::path& file, GivenInputs given,
                              const ShapeOf& shape_of,
                              ExternalFiles::Halves halves = ExternalFiles::Halves::widened) {
  HYPS_TRY(::onnx::ModelProto model, read_model(file));
  if (shape_of) ask_for_shapes(model.graph(), shape_of, given);
  ExternalFiles files(file.parent_path(), halves);
  HYPS_TRY(SourceGraph source, read_graph(*model.mutable_graph(), opset_of(model), files, given));
  HYPS_CHECK(check_and_sort(source.graph));
  HYPS_TRY(cnn::Graph graph, lower(std::move(source)));
  if (graph.name.empty()) graph.name = file.stem().string();
  if (!is_folded(graph)) make_floats_of(graph, {});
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
  return std::vector<std::string>(names.begin(), names.end());
}

}  // namespace

Result<cnn::Graph> load(const std::filesystem::path& file, const GivenInputs& given,
                        const ShapeOf& shape_of) {
  auto graph = load_model(file, given, shape_of);
  if (!graph) return graph.error().about(file.string());
  return graph;
}

Result<cnn::Graph> load_unmade(const std::filesystem::path& file) {
  auto graph = load_model(file, {}, {}, ExternalFiles::Halves::unmade);
  if (!graph) return graph.error().about(file.string());
  make_floats_of(*graph, cnn::names_of_factors(*graph));
  return graph;
}

Result<std::vector<std::string>> external_files(const std::filesystem::path& file) {
  auto names = list_external_files(file);
  if (!names) return names.error().about(file.string());
  return names;
}

}  // namespace hyps::onnx

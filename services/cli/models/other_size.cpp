#include "services/cli/models/other_size.hpp"

#include <fmt/format.h>

#include "common/model/cnn/input_size.hpp"
#include "common/vision/answer/labels.hpp"

namespace hyps::cli {
namespace {

// The layout of a YOLO's outputs; nothing for other models.
std::optional<answer::Family> yolo_layout(const Model& model, const cnn::Graph& graph) {
  using answer::Family;
  const auto resolved = answer::resolve(graph, model.metadata, model.yaml,
                                        answer::parse_labels(model.labels_text).size());
  if (!resolved || !resolved->reader.detector) return std::nullopt;
  const answer::Detector& detector = *resolved->reader.detector;
  const Family family = detector.family;
  const bool is_yolo = std::string_view(answer::to_string(family)).starts_with("yolo") ||
                       (family == Family::finished && model.metadata.task && !detector.fractions);
  return is_yolo ? std::optional(family) : std::nullopt;
}

std::string export_advice(const Model& model, const cnn::Shape& shape) {
  if (model.metadata.task) {
    return fmt::format("yolo export model={}.pt format=onnx imgsz={},{}", model.name, shape[2],
                       shape[3]);
  }
  return fmt::format("torch.onnx.export(model, torch.zeros({}, {}, {}, {}), \"{}.onnx\")", shape[0],
                     shape[1], shape[2], shape[3], model.name);
}

}  // namespace

Result<cnn::Graph> resized_yolo(const Model& model, const cnn::Graph& graph,
                                const cnn::Shape& shape) {
  const auto layout = yolo_layout(model, graph);
  if (!layout) return Error{ErrorKind::unsupported, "it is not a recognised YOLO detector"};
  HYPS_TRY(cnn::Graph resized, cnn::with_input_size(graph, shape[2], shape[3]));
  if (yolo_layout(model, resized) == layout) return resized;
  return invalid(fmt::format("its outputs would be ambiguous; set 'detector: {}' in {}",
                             answer::to_string(*layout), model.yaml_name));
}

Result<cnn::Graph> load_at_other_size(Model& model, const Error& failure) {
  const onnx::GivenInputs& given = model.given;
  if (given.shapes.size() + (given.shape.empty() ? 0 : 1) != 1) return failure;
  const auto graph =
      onnx::load(model.file, {{}, {}, given.constants}, {}, model.rounding, model.int8);
  if (!graph || graph->inputs.size() != 1) return failure;
  const cnn::Value& input = graph->inputs[0];
  const cnn::Shape shape =
      given.shapes.contains(input.name) ? given.shapes.at(input.name) : given.shape;
  if (shape.size() != 4 || input.shape.size() != 4 || shape[0] != input.shape[0] ||
      shape[1] != input.shape[1] || shape[1] > 3) {
    return failure;
  }
  auto resized = resized_yolo(model, *graph, shape);
  model.is_rewritten = resized.ok();
  if (resized) return resized;
  std::string message =
      fmt::format("{}. hyps cannot change its size: {}", failure.message, resized.error().message);
  if (resized.error().kind == ErrorKind::unsupported)
    message += ". Export it at that size: " + export_advice(model, shape);
  return invalid(message);
}

}  // namespace hyps::cli

#include "common/vision/answer/resolve.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "common/vision/answer/candidates.hpp"
#include "common/vision/answer/ctc.hpp"
#include "common/vision/answer/families.hpp"
#include "common/vision/answer/layout_keys.hpp"
#include "common/vision/answer/masks.hpp"
#include "common/vision/answer/stated_keys.hpp"

namespace hyps::answer {
namespace {

bool takes_an_image(const cnn::Graph& graph) {
  return graph.inputs.size() == 1 && graph.inputs[0].shape.size() == 4;
}

// Ultralytics' layouts, for a model whose task is known.
std::optional<Detector> detector_for(Task task, const cnn::Graph& graph, const Metadata& metadata) {
  const cnn::Shape& shape = graph.outputs[0].shape;
  if (shape.size() != 3) return std::nullopt;
  const auto classes = std::ssize(metadata.names);
  const auto of = [&](Family family) { return usual_detector(family, graph.outputs); };
  if (task != Task::detect) {
    const bool is_final = metadata.has_final_boxes || shape[1] == kUsualQueries;
    return of(is_final ? Family::finished : Family::yolov8);
  }
  if (metadata.has_final_boxes && !metadata.is_detr) return of(Family::finished);
  if (shape[1] == 4 + classes && shape[1] <= shape[2]) return of(Family::yolov8);
  // Six columns are a box with either two class scores, or a score and a class.
  if (shape[2] == 6 && classes == 2) return std::nullopt;
  if (shape[2] == 4 + classes) {
    return of(metadata.is_detr || shape[1] == kUsualQueries ? Family::rtdetr : Family::yolov8);
  }
  if (shape[2] != 6 || !metadata.is_detr) return recognise(graph.inputs, graph.outputs);
  Detector detector = of(Family::finished);
  detector.layout.box = BoxCoding::centre;
  detector.fractions = true;
  return detector;
}

// Whether the first output is made by a sigmoid, and at most rearranged afterwards.
bool ends_in_sigmoid(const cnn::Graph& graph, bool joins_levels = false) {
  static const std::set<std::string> kKeepValues{"Identity", "Reshape", "Transpose", "Quantise"};
  std::string value = graph.outputs[0].name;
  for (auto node = graph.nodes.rbegin(); node != graph.nodes.rend(); ++node) {
    if (node->outputs[0] != value) continue;
    if (!kKeepValues.contains(node->op) && !(joins_levels && node->op == "Concat"))
      return node->op == "Sigmoid";
    value = node->inputs[0];
  }
  return false;
}

// Whether the only output comes from a layer that does not confine its values to a range.
bool ends_in_logits(const cnn::Graph& graph) {
  static const std::set<std::string> kKeepValues{"Identity", "Reshape",   "Flatten",
                                                 "Squeeze",  "Unsqueeze", "Transpose"};
  static const std::set<std::string> kLinear{
      "Gemm",        "MatMul", "Int8MatMul",         "DynamicMatMul", "Conv",
      "DynamicConv", "Add",    "BatchNormalization", "LogSoftmax"};
  static const std::set<std::string> kMeans{"GlobalAveragePool", "AveragePool", "ReduceMean"};
  std::string value = graph.outputs[0].name;
  bool is_pooled = false;  // SqueezeNet's logits are the means of rectified maps.
  for (auto node = graph.nodes.rbegin(); node != graph.nodes.rend(); ++node) {
    if (node->outputs[0] != value) continue;
    is_pooled = is_pooled || kMeans.contains(node->op);
    if (!kKeepValues.contains(node->op) && !kMeans.contains(node->op))
      return kLinear.contains(node->op) || (is_pooled && node->op == "Relu");
    value = node->inputs[0];
  }
  return false;
}

// Tells families with the same shapes apart by the graph.
std::optional<Detector> recognise_graph(const cnn::Graph& graph) {
  auto detector = recognise(graph.inputs, graph.outputs);
  if (!detector) return detector;
  const Family family = detector->family;
  if ((family == Family::yolov3 || family == Family::yolov5_grids) && ends_in_sigmoid(graph)) {
    return usual_detector(Family::yolov7_grids, graph.outputs);  // As Frigate reads them.
  }
  const auto is_mish = [](const cnn::Node& node) {
    return node.op == "Mish" || node.op == "Softplus";
  };
  if (family == Family::yolov5_grids && std::ranges::any_of(graph.nodes, is_mish)) {
    detector->family = Family::yolov3;  // YOLOv4 has the finest grid first too.
  }
  return detector;
}

std::optional<Detector> infer_detector(std::optional<Task> task, const cnn::Graph& graph,
                                       const Metadata& metadata) {
  if (task && !has_boxes(*task)) return std::nullopt;
  auto by_shape = recognise_graph(graph);
  const bool knows_more = task && (task != Task::detect || metadata.task);
  if (!knows_more || (by_shape && graph.outputs.size() > 1)) return by_shape;
  // Only a model with objectness has three rows for each cell.
  if (by_shape && by_shape->family == Family::yolov5) return by_shape;
  return detector_for(*task, graph, metadata);
}

// Keys that make the detector read the outputs after the first; empty if they hold no boxes.
std::string keys_for_other_outputs(Detector detector, const std::vector<cnn::Value>& outputs) {
  if (outputs.size() == 2 && outputs[1].shape.size() == 4) {
    return "'task: segment' if the second output holds mask prototypes";
  }
  for (const Selection& selection : {select_each(outputs), select_ssd(outputs)}) {
    detector.layout.outputs = names_of(selection, outputs);
    if (!selection.empty() && classes_of(detector, outputs).ok()) {
      return quoted_key({.outputs = detector.layout.outputs}) + " to read them all";
    }
  }
  const auto is_table = [](const cnn::Value& output) { return output.shape.size() == 3; };
  return std::any_of(outputs.begin() + 1, outputs.end(), is_table)
             ? "'outputs' to the names of those with boxes and scores"
             : "";
}

// If the family finds no outputs of its own, the user must choose them.
Status check_selection(const std::vector<cnn::Value>& outputs, const Detector& detector,
                       bool is_inferred) {
  if (!detector.layout.outputs.empty() || !selection_of(detector, outputs).empty() ||
      !classes_of(detector, {outputs[0]}).ok()) {
    return {};
  }
  const Layout first{.outputs = {{outputs[0].name}}};
  if (const std::string keys = keys_for_other_outputs(detector, outputs); !keys.empty()) {
    if (is_inferred) return {};  // The guess is dropped, because it does not fit the outputs.
    return invalid(fmt::format(
        "detector '{}' does not know which of the {} outputs to read; set {}, or {} to read only "
        "the first. {}",
        to_string(detector.family), outputs.size(), keys, quoted_key(first), kSearchAdvice));
  }
  return invalid(fmt::format(
      "detector '{}' fits only the first of the {} outputs; set {} to ignore the others, or else "
      "name the right ones",
      to_string(detector.family), outputs.size(), quoted_key(first)));
}

// States the choices that follow from the graph, since the worker that decodes has only outputs.
Status adapt_to_graph(const cnn::Graph& graph, const StatedKeys& stated, Detector& detector,
                      bool is_inferred) {
  HYPS_CHECK(check_selection(graph.outputs, detector, is_inferred));
  Layout& layout = detector.layout;
  const Layout complete = layout_of(detector, graph.outputs);
  // Some families obey `box` only together with `columns`. Release 0.3.0 showed "centre" for all,
  // so users' files may have it without meaning it.
  if (stated.names.contains("box") && layout.box != complete.box) {
    if (layout.box == BoxCoding::centre) {
      return invalid(fmt::format(
          "'box: centre' has no effect, because detector '{}' uses {}; remove it, or add "
          "{} if the model gives centres and sizes. {}",
          to_string(detector.family), to_string(complete.box),
          quoted_key({.columns = complete.columns}), kSearchAdvice));
    }
    layout.columns = complete.columns;
  }
  const bool has_rows = complete.axes < Axes::grid;
  if ((has_rows && complete.box != BoxCoding::anchors_squared) ||
      layout.activation != Activation::usual || !ends_in_sigmoid(graph, has_rows))
    return {};
  layout.activation = Activation::none;
  if (complete.box == BoxCoding::anchors_squared) return {};
  return invalid(
      fmt::format("the grids end in a sigmoid, which detector '{}' does not expect; set 'detector: "
                  "yolov7_grids', or "
                  "'detector: yolov5_grids' for the anchors of YOLOv5. {}",
                  to_string(detector.family), kSearchAdvice));
}

std::vector<std::string> guessed_keys(const cnn::Graph& graph, const Metadata& metadata,
                                      const Resolved& resolved, const StatedKeys& stated) {
  std::vector<std::string> keys;
  if (const auto& detector = resolved.reader.detector) {
    if (!metadata.task) keys.emplace_back("detector");
    if (uses_anchors(layout_of(*detector, graph.outputs).box)) keys.emplace_back("anchors");
  }
  std::erase_if(keys, [&](const std::string& key) { return stated.names.contains(key); });
  return keys;
}

// The task of a model without boxes, if neither its metadata nor its YAML has one.
Task infer_task(const cnn::Graph& graph, std::size_t label_count) {
  const cnn::Value& first = graph.outputs[0];
  const bool names_its_channels =
      takes_an_image(graph) && first.type == cnn::DType::f32 && is_class_map(first) &&
      std::cmp_equal(first.shape[1], label_count) && first.shape[2] == graph.inputs[0].shape[2];
  if (names_its_channels) return Task::semantic;
  return task_of({}, graph.outputs) == Task::classify && first.shape[0] == 1 ? Task::classify
                                                                             : Task::tensors;
}

// Whether the only output has one value for each pixel of the input, at some scale.
bool gives_a_map(const cnn::Graph& graph) {
  constexpr std::int64_t kMinSide = 8;
  const cnn::Shape& input = graph.inputs[0].shape;
  const cnn::Shape& map = graph.outputs[0].shape;
  if (graph.outputs.size() != 1 || graph.outputs[0].type != cnn::DType::f32 || map.size() < 3)
    return false;
  const std::size_t rows = image::usual_preprocess(graph.inputs).channels_last ? 1 : 2;
  const std::int64_t height = map[map.size() - 2];
  return cnn::element_count(map) == height * map.back() && height >= kMinSide &&
         height * input[rows + 1] == map.back() * input[rows];
}

std::string settling_keys(const std::vector<cnn::Value>& outputs) {
  if (!select_queries(outputs).empty()) {
    return "set 'detector: detr' for softmax scores, or 'detector: rtdetr' for sigmoid scores";
  }
  if (outputs.size() <= 2 && is_class_map(outputs[0])) {
    return "set 'task: semantic' for a class map, or 'detector' and 'anchors' for YOLO grids";
  }
  return "set 'detector' for boxes, and 'task' (pose with 'keypoints', segment or obb) if they "
         "have more values, or 'task: embed' for a sequence of tokens";
}

// A text model's characters are checked later, when its labels are known.
Status check_outputs(Task task, Pooling pooling, const std::vector<cnn::Value>& outputs) {
  if (task != Task::text) return check({{}, {}, task, pooling}, outputs);
  HYPS_CHECK(ctc_classes(outputs));
  return {};
}

// Whether the outputs have this layout, and as many classes as the metadata names.
bool agrees(const Detector& detector, const cnn::Graph& graph, const Metadata& metadata) {
  const auto classes = classes_of(detector, graph.outputs);
  if (!classes) return false;
  const auto named = std::ssize(metadata.names);
  return !metadata.task || named == 0 || classes->value_or(named) == named;
}

}  // namespace

Result<Resolved> resolve(const cnn::Graph& graph, Metadata metadata, const std::string& yaml,
                         std::size_t label_count) {
  if (graph.outputs.empty()) return invalid("the model has no outputs");
  // Deformable attention identifies the DETRs, whatever the file was called.
  metadata.is_detr |= !metadata.has_final_boxes &&
                      std::any_of(graph.nodes.begin(), graph.nodes.end(),
                                  [](const cnn::Node& node) { return node.op == "GridSample"; });
  HYPS_TRY(const auto stated, parse_task(yaml));
  const auto task = stated ? stated : metadata.task;
  HYPS_TRY(Said said,
           parse_detector(yaml, graph.outputs,
                          {infer_detector(task, graph, metadata), task, metadata.keypoints}));
  HYPS_TRY(const StatedKeys keys, stated_keys(yaml));
  Resolved out;
  out.inferred = !stated && !said.names_family;
  if (said.detector) HYPS_CHECK(adapt_to_graph(graph, keys, *said.detector, out.inferred));
  if (out.inferred && said.detector && !agrees(*said.detector, graph, metadata))
    said.detector.reset();
  if (said.detector) {
    said.detector->validates = said.detector->validates_fully = true;
    if (!keys.names.contains("max_detections")) said.detector->max_detections = kMaxDetections;
    out.reader.detector = std::move(said.detector);
  } else {
    Task chosen = task.value_or(infer_task(graph, said.none ? 0 : label_count));
    out.reader.pooling = said.pooling;
    const Status fits = check_outputs(chosen, said.pooling, graph.outputs);
    if (!fits && stated) return fits.error();
    if (!fits) chosen = Task::tensors;
    if (chosen != task_of({}, graph.outputs)) out.reader.task = chosen;
    if (chosen == Task::classify) {
      const bool has_logits = graph.outputs[0].shape[1] > 1 && ends_in_logits(graph);
      out.reader.probability =
          said.probability.value_or(has_logits ? Probability::softmax : Probability::none);
    }
    const bool is_unknown = chosen == Task::tensors && out.inferred && takes_an_image(graph);
    if (is_unknown && gives_a_map(graph)) {
      out.warnings.emplace_back(
          "the output looks like a map, such as of depth, which no task presents; set 'task: "
          "tensors', and fetch it with `hyps get output`");
    } else if (is_unknown) {
      out.warnings.push_back(fmt::format(
          "the output layout is unknown or ambiguous, so results hold only tensors; {}. {}",
          settling_keys(graph.outputs), kSearchAdvice));
    }
    if (chosen == Task::classify && !task && label_count == 0 && metadata.names.empty()) {
      out.warnings.emplace_back(
          "without labels, the output may be an embedding, whose 'top' means nothing; set 'task: "
          "embed' if it is, and otherwise 'task: classify'");
    }
  }
  if (said.probability.value_or(Probability::none) != out.reader.probability &&
      keys.names.contains("probability"))
    return invalid("the key probability needs a classifier");
  HYPS_TRY(static_cast<Preprocessing&>(out),
           choose_preprocessing(graph, metadata, out.reader, keys));
  out.guessed = guessed_keys(graph, metadata, out, keys);
  return out;
}

}  // namespace hyps::answer

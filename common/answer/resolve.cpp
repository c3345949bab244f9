#include "common/answer/resolve.hpp"

#include <algorithm>
#include <utility>

#include "common/answer/candidates.hpp"

namespace hyps::answer {
namespace {

using Layout = Detector::Layout;

bool takes_an_image(const cnn::Graph& graph) {
  return graph.inputs.size() == 1 && graph.inputs[0].shape.size() == 4;
}

// Ultralytics' layouts, for a model whose task is known.
std::optional<Detector> detector_for(Task task, const cnn::Graph& graph, const Metadata& metadata) {
  const cnn::Shape& shape = graph.outputs[0].shape;
  if (shape.size() != 3) return std::nullopt;
  const auto classes = std::ssize(metadata.names);
  const auto of = [&](Layout layout) { return usual_detector(layout, graph.outputs); };
  if (task != Task::detect) {
    const bool is_final = metadata.has_final_boxes || shape[1] == kUsualQueries;
    return of(is_final ? Layout::finished : Layout::yolov8);
  }
  if (metadata.has_final_boxes && !metadata.is_detr) return of(Layout::finished);
  if (shape[1] == 4 + classes && shape[1] <= shape[2]) return of(Layout::yolov8);
  // Six columns are a box with either two class scores, or a score and a class.
  if (shape[2] == 6 && classes == 2) return std::nullopt;
  if (shape[2] == 4 + classes) {
    return of(metadata.is_detr || shape[1] == kUsualQueries ? Layout::rtdetr : Layout::yolov8);
  }
  if (shape[2] != 6 || !metadata.is_detr) return recognise(graph.inputs, graph.outputs);
  Detector detector = of(Layout::finished);
  detector.box = Detector::Box::centre;
  detector.fractions = true;
  return detector;
}

std::optional<Detector> infer_detector(std::optional<Task> task, const cnn::Graph& graph,
                                       const Metadata& metadata) {
  if (task && !has_boxes(*task)) return std::nullopt;
  auto by_shape = recognise(graph.inputs, graph.outputs);
  const bool knows_more = task && (task != Task::detect || metadata.task);
  if (!knows_more || (by_shape && graph.outputs.size() > 1)) return by_shape;
  return detector_for(*task, graph, metadata);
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

std::string settling_keys(const std::vector<cnn::Value>& outputs) {
  if (query_parts(outputs).boxes >= 0) {
    return "set 'detector: detr' for softmax scores, or 'detector: rtdetr' for sigmoid scores";
  }
  if (outputs.size() <= 2 && is_class_map(outputs[0])) {
    return "set 'task: semantic' for a class map, or 'detector' and 'anchors' for YOLO grids";
  }
  return "set 'detector' for boxes, and 'task' (pose with 'keypoints', segment or obb) if they "
         "have more values";
}

void choose_defaults(const cnn::Graph& graph, const Metadata& metadata, Resolved& out) {
  using Resize = image::Preprocess::Resize;
  image::Preprocess& defaults = out.defaults;
  defaults = image::usual_preprocess(graph.inputs);
  out.family = "ImageNet";
  if (out.reader.detector) {
    defaults = usual_preprocess(*out.reader.detector, defaults);
    if (metadata.is_detr) defaults.resize = Resize::stretch;
    out.family = to_string(out.reader.detector->layout);
  } else if (metadata.task) {
    defaults = usual_preprocess(Detector(), defaults);
    if (metadata.is_detr) defaults.resize = Resize::stretch;
    if (metadata.task == Task::classify) {
      defaults.resize = Resize::shorter_side;
      defaults.center_crop = true;
      defaults.rounding = image::Preprocess::Rounding::torchvision;
    }
    out.family = "Ultralytics";
  } else if (out.reader.task == Task::semantic) {
    defaults.resize = Resize::stretch;
    defaults.size = 0;
    out.family = "semantic segmentation";
  }
  if (takes_an_image(graph) && graph.inputs[0].type == cnn::DType::u8) {
    defaults.scale = 1;
    defaults.mean = {0};
    defaults.deviation = {1};
    out.family = "uint8 " + out.family;
  }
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
  Resolved out;
  out.inferred = !stated && !said.names_layout;
  if (out.inferred && said.detector && !agrees(*said.detector, graph, metadata))
    said.detector.reset();
  if (said.detector) {
    said.detector->validates = true;
    out.reader.detector = std::move(said.detector);
  } else {
    Task chosen = task.value_or(infer_task(graph, said.none ? 0 : label_count));
    const Status fits = check({{}, {}, chosen}, graph.outputs);
    if (!fits && stated) return fits.error();
    if (!fits) chosen = Task::tensors;
    // Older releases refuse the key `task`, so it is set only where it makes a difference.
    if (chosen != task_of({}, graph.outputs)) out.reader.task = chosen;
    if (chosen == Task::tensors && out.inferred && takes_an_image(graph)) {
      out.ambiguity = "the output layout is unknown or ambiguous, so results hold only tensors; " +
                      settling_keys(graph.outputs);
    }
  }
  choose_defaults(graph, metadata, out);
  return out;
}

}  // namespace hyps::answer

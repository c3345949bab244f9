// What the outputs of each layout look like, and how many classes they tell of.
#include <fmt/format.h>

#include <algorithm>

#include "common/answer/candidates.hpp"

namespace hyps::answer {
namespace {

using Layout = Detector::Layout;
using Values = std::vector<cnn::Value>;
using Classes = Result<std::optional<std::int64_t>>;

Error no_such(Layout layout, const std::string& wanted, const Values& outputs) {
  std::string found;
  for (const cnn::Value& output : outputs) {
    found += fmt::format("{}'{}' ({} {})", found.empty() ? "" : ", ", output.name,
                         cnn::to_string(output.type), cnn::to_string(output.shape));
  }
  return {ErrorKind::invalid, fmt::format("a detector '{}' gives {}; this model gives {}",
                                          to_string(layout), wanted, found)};
}

bool are_floats(const Values& outputs) {
  return std::all_of(outputs.begin(), outputs.end(),
                     [](const cnn::Value& value) { return value.type == cnn::DType::f32; });
}

Classes classes_of_rows(Layout layout, const Values& outputs) {
  const std::int64_t before = layout == Layout::yolov8 || layout == Layout::rtdetr ? 4 : 5;
  const Rows rows = outputs.empty() ? Rows() : rows_of(layout, outputs[0].shape);
  if (outputs.size() != 1 || !are_floats(outputs) || rows.columns <= before) {
    return no_such(layout,
                   layout == Layout::yolov8
                       ? "float32 1 x (4 + classes) x boxes"
                       : fmt::format("float32 1 x boxes x ({} + classes)", before),
                   outputs);
  }
  return {rows.columns - before};
}

Classes classes_of_grids(const Detector& detector, const Values& outputs) {
  if (detector.anchors.empty()) {
    return invalid(fmt::format("a detector '{}' needs its anchors; see the key anchors",
                               to_string(detector.layout)));
  }
  if (outputs.empty() || !are_floats(outputs) || detector.anchors.size() % outputs.size() != 0) {
    return no_such(detector.layout, "float32 grids, each with the same number of anchors", outputs);
  }
  std::int64_t columns = 0;
  for (const cnn::Value& output : outputs) {
    const Grid grid = grid_of(output.shape, detector.anchors.size() / outputs.size());
    if (grid.columns <= 5 || (columns != 0 && grid.columns != columns)) {
      return no_such(detector.layout,
                     fmt::format("grids with {} times (5 + classes) channels",
                                 detector.anchors.size() / outputs.size()),
                     outputs);
    }
    columns = grid.columns;
  }
  return {columns - 5};
}

Classes classes_of_ssd(const Values& outputs) {
  const Parts parts = parts_of(outputs);
  const auto at = [&outputs](int i) { return outputs[static_cast<std::size_t>(i)]; };
  const bool fits = outputs.size() == 2 && are_floats(outputs) && parts.boxes >= 0 &&
                    parts.scores >= 0 && at(parts.scores).shape.size() >= 2 &&
                    at(parts.scores).shape.back() >= 2 &&
                    cnn::element_count(at(parts.boxes).shape) / 4 ==
                        cnn::element_count(at(parts.scores).shape) / at(parts.scores).shape.back();
  if (fits) return {at(parts.scores).shape.back()};
  return no_such(Layout::ssd, "float32 boxes x 4 and boxes x classes", outputs);
}

Classes classes_of_finished(const Values& outputs) {
  if (outputs.size() == 1) {
    const cnn::Shape& shape = outputs[0].shape;
    const bool fits =
        are_floats(outputs) && shape.size() >= 2 && (shape.back() == 6 || shape.back() == 7);
    if (fits) return std::optional<std::int64_t>();
  } else {
    const Parts parts = parts_of(outputs);
    const auto count = [&outputs](int i) {
      return cnn::element_count(outputs[static_cast<std::size_t>(i)].shape);
    };
    const bool fits = parts.boxes >= 0 && parts.scores >= 0 &&
                      outputs[static_cast<std::size_t>(parts.boxes)].type == cnn::DType::f32 &&
                      count(parts.boxes) == 4 * count(parts.scores) &&
                      (parts.classes < 0 || count(parts.classes) == count(parts.scores));
    if (fits) return std::optional<std::int64_t>();
  }
  return no_such(Layout::finished, "boxes x 6, boxes x 7, or outputs named boxes, scores, classes",
                 outputs);
}

Classes classes_of_queries(Layout layout, const Values& outputs) {
  if (layout == Layout::rtdetr && outputs.size() == 1) return classes_of_rows(layout, outputs);
  const int logits = query_parts(outputs).scores;
  const std::int64_t columns = logits < 0 ? 0 : outputs[static_cast<std::size_t>(logits)].shape[2];
  const std::int64_t classes = layout == Layout::detr ? columns - 1 : columns;
  if (classes > 0) return {classes};
  return no_such(layout, "'logits' (1 x queries x classes) and 'pred_boxes' (1 x queries x 4)",
                 outputs);
}

Classes classes_of_yunet(const Detector& detector, const Values& outputs) {
  const bool has_landmarks = detector.task == Task::pose && detector.keypoints.count == 5 &&
                             detector.keypoints.values == 2;
  if (!has_landmarks && detector.task != Task::detect) {
    return invalid("detector 'yunet' has five landmarks; remove the keys task and keypoints");
  }
  if (output_named(outputs, "kps_8") >= 0) return {std::int64_t{1}};
  return no_such(Layout::yunet, "cls, obj, bbox and kps for strides 8, 16 and 32", outputs);
}

// Rows that have extra values, or whose columns the YAML lists.
Classes classes_of_extended_rows(const Detector& detector, const Values& outputs) {
  const Layout layout = detector.layout;
  if (layout != Layout::finished && (layout != Layout::yolov8 || !detector.columns.empty())) {
    return invalid(
        "the tasks pose, segment and obb need the detector yolov8 or finished, and the key columns "
        "needs finished");
  }
  if (detector.task == Task::pose && !detector.keypoints.is_valid()) {
    return invalid("the task pose needs the shape of its keypoints, as in 'keypoints: [17, 3]'");
  }
  const std::int64_t extra = extra_columns(detector, outputs);
  const bool has_masks = detector.task == Task::segment;
  if (!are_floats(outputs) || (has_masks ? extra == 0 : outputs.size() != 1)) {
    return no_such(layout, has_masks ? "float32 boxes and mask prototypes" : "one float32 output",
                   outputs);
  }
  const std::int64_t columns = rows_of(layout, outputs[0].shape).columns;
  if (layout == Layout::yolov8) {
    if (columns > 4 + extra) return {columns - 4 - extra};
    return no_such(layout, fmt::format("1 x (4 + classes + {}) x boxes", extra), outputs);
  }
  const std::int64_t wanted =
      extra + (detector.columns.empty() ? 6 : std::ssize(detector.columns) + 3);
  if (columns == wanted) return std::optional<std::int64_t>();
  return no_such(layout, fmt::format("boxes x {}", wanted), outputs);
}

}  // namespace

std::int64_t extra_columns(const Detector& detector, const Values& outputs) {
  if (detector.task == Task::obb) return 1;
  if (detector.task == Task::pose)
    return std::int64_t{detector.keypoints.count} * detector.keypoints.values;
  if (detector.task != Task::segment || outputs.size() != 2) return 0;
  const cnn::Shape& shape = outputs[1].shape;
  return shape.size() == 4 && shape[0] == 1 && cnn::element_count(shape) > 0 ? shape[1] : 0;
}

int output_named(const Values& outputs, const std::string& name) {
  for (std::size_t i = 0; i < outputs.size(); ++i) {
    if (outputs[i].name == name && outputs[i].type == cnn::DType::f32) return static_cast<int>(i);
  }
  return -1;
}

const char* to_string(Layout layout) {
  switch (layout) {
    case Layout::yolov2:
      return "yolov2";
    case Layout::yolov3:
      return "yolov3";
    case Layout::yolov5:
      return "yolov5";
    case Layout::yolov8:
      return "yolov8";
    case Layout::yolox:
      return "yolox";
    case Layout::ssd:
      return "ssd";
    case Layout::rtdetr:
      return "rtdetr";
    case Layout::detr:
      return "detr";
    case Layout::yunet:
      return "yunet";
    case Layout::finished:
      break;
  }
  return "finished";
}

Classes classes_of(const Detector& detector, const Values& outputs) {
  if (detector.layout != Layout::yunet &&
      (detector.task != Task::detect || !detector.columns.empty())) {
    return classes_of_extended_rows(detector, outputs);
  }
  switch (detector.layout) {
    case Layout::yolov2:
    case Layout::yolov3:
      return classes_of_grids(detector, outputs);
    case Layout::yolov5:
    case Layout::yolov8:
    case Layout::yolox:
      return classes_of_rows(detector.layout, outputs);
    case Layout::ssd:
      return classes_of_ssd(outputs);
    case Layout::rtdetr:
    case Layout::detr:
      return classes_of_queries(detector.layout, outputs);
    case Layout::yunet:
      return classes_of_yunet(detector, outputs);
    case Layout::finished:
      break;
  }
  return classes_of_finished(outputs);
}

}  // namespace hyps::answer

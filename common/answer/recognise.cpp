// What shapes and names tell of a detector, and what is usual for one.
#include <algorithm>
#include <span>

#include "common/answer/candidates.hpp"

namespace hyps::answer {
namespace {

using Layout = Detector::Layout;
using Values = std::vector<cnn::Value>;

// Darknet's, trained on COCO and VOC.
constexpr Anchor kV3[] = {{10, 13},  {16, 30},  {33, 23},   {30, 61},  {62, 45},
                          {59, 119}, {116, 90}, {156, 198}, {373, 326}};
constexpr Anchor kV3Tiny[] = {{10, 14}, {23, 27}, {37, 58}, {81, 82}, {135, 169}, {344, 319}};
constexpr Anchor kV2Voc[] = {
    {1.08F, 1.19F}, {3.42F, 4.41F}, {6.63F, 11.38F}, {9.42F, 5.11F}, {16.62F, 10.52F}};
constexpr Anchor kV2Coco[] = {{0.57273F, 0.677385F},
                              {1.87446F, 2.06253F},
                              {3.33843F, 5.47434F},
                              {7.88282F, 3.52778F},
                              {9.77052F, 9.16828F}};
constexpr std::int64_t kV2VocChannels = 125;
constexpr std::int64_t kV2CocoChannels = 425;
constexpr std::int64_t kV3CocoChannels = 255;

std::vector<Anchor> list(std::span<const Anchor> anchors) {
  return {anchors.begin(), anchors.end()};
}

// Cells of the grids that YOLOs from v5 on have on an input.
std::int64_t cells_of(std::int64_t width, std::int64_t height) {
  std::int64_t cells = 0;
  for (const int stride : {8, 16, 32}) cells += (width / stride) * (height / stride);
  return cells;
}

std::optional<Layout> layout_of_rows(const cnn::Shape& input, const cnn::Value& output) {
  const cnn::Shape& shape = output.shape;
  // What follows a suppression.
  if (output.measured && shape.size() >= 2 && (shape.back() == 6 || shape.back() == 7)) {
    return Layout::finished;
  }
  if (output.type != cnn::DType::f32 || shape.size() != 3 || shape[0] != 1) return std::nullopt;
  const bool channels_last = input[1] != 3 && input[3] == 3;
  const std::int64_t width = input[channels_last ? 2 : 3];
  const std::int64_t height = input[channels_last ? 1 : 2];
  const std::int64_t cells = cells_of(width, height);
  if (cells == 0) return std::nullopt;
  // P2 and P6 heads add a grid of stride 4 or 64.
  const std::int64_t added = shape[2] - cells;
  const bool is_on_grids =
      added == 0 || added == (width / 4) * (height / 4) || added == (width / 64) * (height / 64);
  if (is_on_grids && shape[1] > 4 && shape[1] < cells) return Layout::yolov8;
  if (shape[1] == cells && shape[2] > 5 && shape[2] < cells) return Layout::yolox;
  if (shape[1] == 3 * cells && shape[2] > 5) return Layout::yolov5;
  const bool finished = shape[2] == 6 && (shape[1] == 100 || shape[1] == 300);
  return finished ? std::optional(Layout::finished) : std::nullopt;
}

bool are_grids(const cnn::Shape& input, const Values& outputs, std::int64_t channels) {
  return std::all_of(outputs.begin(), outputs.end(), [&](const cnn::Value& output) {
    const cnn::Shape& shape = output.shape;
    return output.type == cnn::DType::f32 && shape.size() == 4 && shape[1] == channels &&
           shape[2] > 0 && input[2] % shape[2] == 0 && input[2] / shape[2] >= 8;
  });
}

std::optional<Layout> layout_of(const cnn::Shape& input, const Values& outputs) {
  if (outputs.size() == 1) {
    const auto rows = layout_of_rows(input, outputs[0]);
    if (rows) return rows;
    const bool v2 =
        are_grids(input, outputs, kV2VocChannels) || are_grids(input, outputs, kV2CocoChannels);
    return v2 ? std::optional(Layout::yolov2) : std::nullopt;
  }
  if ((outputs.size() == 2 || outputs.size() == 3) && are_grids(input, outputs, kV3CocoChannels)) {
    return Layout::yolov3;
  }
  const auto is_named = [&outputs](const char* name) {
    return std::any_of(outputs.begin(), outputs.end(), [name](const cnn::Value& value) {
      return value.name == name || value.name == std::string(name) + ":0";
    });
  };
  if (is_named("cls_8") && is_named("obj_8") && is_named("kps_8")) return Layout::yunet;
  const int logits = query_parts(outputs).scores;
  if (logits >= 0 && outputs[static_cast<std::size_t>(logits)].shape[1] == kUsualQueries) {
    return Layout::rtdetr;
  }
  const bool finished =
      (is_named("detection_boxes") && is_named("detection_scores")) ||
      (is_named("boxes") && is_named("scores") && (is_named("labels") || is_named("classes")));
  if (finished) return Layout::finished;
  const bool ssd = outputs.size() == 2 && is_named("boxes") && is_named("scores");
  return ssd ? std::optional(Layout::ssd) : std::nullopt;
}

}  // namespace

Detector usual_detector(Layout layout, const Values& outputs) {
  Detector detector;
  detector.layout = layout;
  if (layout == Layout::yolov3) {
    if (outputs.size() == 3) detector.anchors = list(kV3);
    if (outputs.size() == 2) detector.anchors = list(kV3Tiny);
  } else if (layout == Layout::yolov2) {
    const bool coco = !outputs.empty() && outputs[0].shape.size() == 4 &&
                      std::max(outputs[0].shape[1], outputs[0].shape[3]) == kV2CocoChannels;
    detector.anchors =
        list(coco ? std::span<const Anchor>(kV2Coco) : std::span<const Anchor>(kV2Voc));
  } else if (layout == Layout::ssd) {
    detector.box = Detector::Box::corners;
    detector.fractions = true;
  } else if (layout == Layout::rtdetr || layout == Layout::detr) {
    detector.fractions = true;
    detector.iou = 1;
  } else if (layout == Layout::yunet) {
    detector.task = Task::pose;
    detector.keypoints = {5, 2};
    detector.score = 0.6F;
    detector.iou = 0.3F;
  } else if (layout == Layout::finished) {
    const bool tensorflow = std::any_of(outputs.begin(), outputs.end(), [](const auto& output) {
      return output.name.starts_with("detection_boxes");
    });
    detector.box = tensorflow ? Detector::Box::rows_first : Detector::Box::corners;
    detector.fractions = tensorflow;
  }
  return detector;
}

std::optional<Detector> recognise(const Values& inputs, const Values& outputs) {
  if (inputs.size() != 1 || inputs[0].shape.size() != 4 || outputs.empty()) return std::nullopt;
  const auto layout = layout_of(inputs[0].shape, outputs);
  if (!layout) return std::nullopt;
  Detector detector = usual_detector(*layout, outputs);
  if (!classes_of(detector, outputs).ok()) return std::nullopt;
  return detector;
}

image::Preprocess usual_preprocess(const Detector& detector, const image::Preprocess& of_inputs) {
  using Resize = image::Preprocess::Resize;
  image::Preprocess usual = of_inputs;
  usual.mean = {0};
  usual.deviation = {1};
  usual.center_crop = false;
  usual.size = 0;
  usual.resize = Resize::letterbox;
  if (detector.layout == Layout::yolox || detector.layout == Layout::yunet) {
    usual.bgr = !usual.gray;
    usual.scale = 1;
    usual.in_corner = true;
    usual.rounding = image::Preprocess::Rounding::down;
  } else if (detector.layout == Layout::detr) {
    usual.resize = Resize::stretch;
    usual.mean = of_inputs.mean;
    usual.deviation = of_inputs.deviation;
  } else if (detector.layout == Layout::ssd) {
    usual.resize = Resize::stretch;
    usual.scale = 1;
    usual.mean = {127};
    usual.deviation = {128};
  } else if (detector.layout == Layout::yolov2 || detector.fractions) {
    usual.resize = Resize::stretch;
  } else if (detector.layout == Layout::yolov3) {
    usual.pad = {127};
  }
  return usual;
}

}  // namespace hyps::answer

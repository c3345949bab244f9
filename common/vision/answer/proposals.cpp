#include "common/vision/answer/proposals.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "common/vision/answer/families.hpp"
#include "common/vision/answer/rows.hpp"

namespace hyps::answer {
namespace {

using Values = std::vector<cnn::Value>;
using Texts = std::vector<std::string>;

// Every concatenation of one text from each list.
Texts combinations(std::initializer_list<Texts> lists) {
  Texts all{""};
  for (const Texts& list : lists) {
    Texts longer;
    for (const std::string& start : all) {
      for (const std::string& text : list) longer.push_back(start + text);
    }
    all = std::move(longer);
  }
  return all;
}

void append(Texts& texts, const Texts& more) {
  texts.insert(texts.end(), more.begin(), more.end());
}

std::string detector_key(Family family) { return fmt::format("detector: {}\n", to_string(family)); }

std::string outputs_key(const Selection& selection, const Values& outputs) {
  return to_yaml(Layout{.outputs = names_of(selection, outputs)});
}

// The keys for keypoints, if some score columns of the first output often hold coordinates.
std::string keypoint_keys(Family family, const Values& outputs, const cnn::Tensor& tensor) {
  const auto table = table_of(usual_detector(family, {}), {outputs[0]});
  if (!table || tensor.shape != outputs[0].shape) return "";
  const Level& level = table->levels[0];
  std::vector<std::int64_t> coordinates;
  for (std::int64_t i = 0; i < level[Column::scores].width; ++i) {
    const auto is_coordinate = [i](const Row& row) { return row[Column::scores][i] > 1.5; };
    if (count_rows(level, {tensor.f32().data()}, is_coordinate) > level.cells / 8)
      coordinates.push_back(i);
  }
  if (coordinates.size() < 2) return "";
  const std::int64_t last = coordinates.back();
  const bool has_confidence = coordinates.size() > 2
                                  ? coordinates[2] - coordinates[0] == 3
                                  : coordinates[0] > 0 && last + 1 < level[Column::scores].width;
  Layout layout;
  if (coordinates[0] == 0) {
    layout.columns = table->layout.columns;
    layout.columns.insert(layout.columns.end() - 1, Column::extra);
  }
  return fmt::format("task: pose\nkeypoints: [{}, {}]\n{}", coordinates.size() / 2,
                     has_confidence ? 3 : 2, to_yaml(layout));
}

Texts propose_finished(const Texts& arrangements) {
  return combinations({{detector_key(Family::finished)},
                       arrangements,
                       {"", "box: rows_first\n", "box: centre\n"},
                       {"", "unit: fractions\n"}});
}

// The first output has all columns, and so may the others.
Texts propose_joined(const Values& outputs, const cnn::Tensor& first) {
  Texts texts;
  for (const Family family : {Family::yolov8, Family::yolov5}) {
    append(texts, combinations({{detector_key(family) + keypoint_keys(family, outputs, first)},
                                {"", "box: corners\n"},
                                {"", "unit: fractions\n"},
                                {"", "activation: sigmoid\n"}}));
  }
  append(texts, combinations({{detector_key(Family::yolox), detector_key(Family::nanodet_plus),
                               detector_key(Family::rtdetr)},
                              {"", "activation: sigmoid\n"}}));
  Texts orders;
  for (const auto& order :
       finished_orders(outputs[0].shape.empty() ? 0 : outputs[0].shape.back())) {
    orders.push_back(to_yaml(Layout{.columns = order}));
  }
  append(texts, propose_finished(orders));
  if (outputs.size() == 1) return texts;
  texts = combinations(
      {texts, {outputs_key(select_each(outputs), outputs), outputs_key({{0}}, outputs)}});
  for (const Family family : {Family::yolov8, Family::yolov5}) {
    if (outputs.size() == 2) texts.insert(texts.begin(), detector_key(family) + "task: segment\n");
  }
  return texts;
}

// Whether the first or the last class wins in most rows. A softmax raises the scores of any model,
// so it is proposed only for one that has such a background.
bool has_background(const cnn::Tensor& scores, Background place) {
  const std::int64_t classes = scores.shape.empty() ? 0 : scores.shape.back();
  std::int64_t balance = 0;
  for (auto rest = scores.f32(); classes > 1 && !rest.empty();) {
    const auto row = rest.first(static_cast<std::size_t>(classes));
    rest = rest.subspan(row.size());
    const float background = place == Background::first ? row.front() : row.back();
    balance +=
        std::ranges::count_if(row, [&](float score) { return score >= background; }) == 1 ? 1 : -1;
  }
  return balance > 0;
}

Texts propose_scores_per_class(const std::string& names, const cnn::Tensor& scores) {
  Texts activations{"", "background: none\n"};
  if (has_background(scores, Background::first)) activations.emplace_back("activation: softmax\n");
  Texts texts = combinations({{detector_key(Family::ssd) + names},
                              activations,
                              {"", "box: centre\n"},
                              {"", "unit: pixels\n"}});
  append(texts, combinations({{detector_key(Family::ssd_priors) + names}, activations}));
  if (has_background(scores, Background::last)) {
    texts.push_back(detector_key(Family::detr) + names);
  } else {
    append(texts, {detector_key(Family::rtdetr) + names, detector_key(Family::rfdetr) + names});
  }
  return texts;
}

// The output `boxes` has the boxes, and others have the scores and the classes.
Texts propose_separate(const Values& outputs, const std::vector<cnn::Tensor>& tensors,
                       std::size_t boxes) {
  Texts texts;
  for (std::size_t scores = 0; scores < outputs.size(); ++scores) {
    if (scores == boxes || outputs[scores].type != cnn::DType::f32) continue;
    const std::string pair = outputs_key({{boxes, scores}}, outputs);
    append(texts, propose_scores_per_class(pair, tensors[scores]));
    if (outputs.size() == 2) append(texts, propose_finished({pair}));
    for (std::size_t classes = 0; classes < outputs.size(); ++classes) {
      if (classes == boxes || classes == scores) continue;
      append(texts, propose_finished({outputs_key({{boxes, scores, classes}}, outputs)}));
    }
  }
  return texts;
}

// A YOLOv5 with one class gives it a high score in every row. The other columns that seem to be
// classes are then keypoints: before it as in YOLOv5-face, or after it as in YOLOv7-face.
std::string keypoints_beside_one_class(Family family, const Values& outputs,
                                       const std::vector<cnn::Tensor>& tensors) {
  const auto table = table_of(usual_detector(family, outputs), outputs);
  if (!table) return "";
  const Level& level = table->levels[0];
  const std::size_t output = level[Column::scores].output;
  if (tensors[output].shape != outputs[output].shape) return "";
  const std::vector<const float*> data(outputs.size(), tensors[output].f32().data());
  const auto is_certain = [&](std::int64_t id) {
    const auto is_high = [id](const Row& row) { return row[Column::scores][id] > 2; };
    return count_rows(level, data, is_high) > level.cells * level.anchors * 3 / 4;
  };
  const std::int64_t others = level[Column::scores].width - 1;
  if (others >= 2 && others % 2 == 0 && is_certain(others)) {
    return fmt::format(
        "task: pose\nkeypoints: [{}, 2]\ncolumns: [box, objectness, keypoints, scores]\n",
        others / 2);
  }
  const bool are_after = others >= 3 && others % 3 == 0 && is_certain(0);
  return are_after ? fmt::format("task: pose\nkeypoints: [{}, 3]\n", others / 3) : "";
}

// Boxes relative to anchors, in grids or in rows.
Texts propose_anchors(const Values& outputs, const std::vector<cnn::Tensor>& tensors) {
  constexpr const char* kFaceAnchors =
      "anchors: [4, 5, 8, 10, 13, 16, 23, 29, 43, 55, 73, 105, 146, 217, 231, 300, 335, 433]\n";
  Texts texts;
  for (const Family family : {Family::yolov5_grids, Family::yolov7_grids, Family::yolov3,
                              Family::yolov2, Family::yolov5_rows}) {
    const std::string keypoints = keypoints_beside_one_class(family, outputs, tensors);
    texts.push_back(detector_key(family) + keypoints);
    if (!keypoints.empty()) texts.push_back(texts.back() + kFaceAnchors);
  }
  return combinations({texts, {"", "activation: none\n"}});
}

Texts propose_faces() {
  Texts texts = combinations({{detector_key(Family::retinaface)}, {"", "activation: softmax\n"}});
  append(texts, combinations({{detector_key(Family::scrfd)}, {"", "activation: sigmoid\n"}}));
  // MediaPipe's models for near, distant and very distant faces.
  append(texts, combinations({{detector_key(Family::blazeface)},
                              {"", "strides: [16, 32]\n", "strides: [4]\nper_cell: [1]\n"}}));
  return texts;
}

// Each level has its own outputs.
Texts propose_levels(const Values& outputs) {
  Texts texts = combinations({{detector_key(Family::yolov8_grids)},
                              {"", "activation: none\n", "task: pose\nkeypoints: [5, 3]\n",
                               "task: pose\nkeypoints: [17, 3]\n"}});
  Selection levels = group_by_rows(outputs);
  if (levels.size() < 2) return texts;
  append(texts, combinations({{detector_key(Family::nanodet)}, {"", "activation: sigmoid\n"}}));
  for (auto& level : levels) {
    std::ranges::stable_sort(level, {}, [&](std::size_t i) { return outputs[i].shape[2]; });
  }
  texts.push_back(detector_key(Family::yunet) + outputs_key(levels, outputs));
  return texts;
}

}  // namespace

std::vector<std::string> propose_layouts(const Values& outputs,
                                         const std::vector<cnn::Tensor>& tensors) {
  constexpr std::size_t kMaxSeparateOutputs = 5;  // The number of proposals grows with its cube.
  Texts texts = propose_joined(outputs, tensors[0]);
  append(texts, propose_anchors(outputs, tensors));
  append(texts, propose_levels(outputs));
  append(texts, propose_faces());
  for (std::size_t i = 0; outputs.size() <= kMaxSeparateOutputs && i < outputs.size(); ++i) {
    if (outputs[i].shape.size() >= 2 && outputs[i].shape.back() == 4)
      append(texts, propose_separate(outputs, tensors, i));
  }
  return texts;
}

}  // namespace hyps::answer

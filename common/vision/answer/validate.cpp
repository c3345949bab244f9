// Notices values that contradict a layout, and names the keys that would fit them.
#include <fmt/format.h>

#include <algorithm>
#include <cmath>

#include "common/vision/answer/candidates.hpp"
#include "common/vision/answer/families.hpp"
#include "common/vision/answer/layout_keys.hpp"
#include "common/vision/answer/rows.hpp"

namespace hyps::answer {
namespace {

Error misread(const std::string& symptom, const std::string& advice) {
  return invalid(
      fmt::format("{}. In the model's YAML file, {}. {}", symptom, advice, kSearchAdvice));
}

bool is_probability(double value) { return value >= -kScoreSlack && value <= 1 + kScoreSlack; }
bool is_fraction(double value) { return std::abs(value - std::round(value)) > kScoreSlack; }

Error bad_score(const Detector& detector, const Outputs& outputs, double score) {
  const Layout& layout = outputs.table.layout;
  std::string advice = "set 'task: pose' and 'keypoints' if the rows hold keypoints";
  const auto& levels = outputs.table.levels;
  if (detector.task == Task::detect && outputs.values.size() == 2 && levels.size() == 1 &&
      levels[0].is_one_output) {
    advice = "set 'task: segment' if the second output holds mask prototypes; otherwise " + advice;
  }
  if (detector.task == Task::pose && layout.has(Column::scores)) {
    std::vector<Column> swapped = layout.columns;
    std::iter_swap(std::ranges::find(swapped, Column::scores),
                   std::ranges::find(swapped, Column::extra));
    advice = "set " + quoted_key({.columns = swapped}) +
             " if the keypoints are in the place of the scores";
  }
  return misread(fmt::format("a score of {:.3g} is outside 0 to 1, so detector '{}' is probably "
                             "reading other values as scores",
                             score, to_string(detector.family)),
                 advice + ", or 'activation: sigmoid' if the scores are logits");
}

// The first known order in which this row has a whole class number and a probability.
std::string likely_columns(const Row& row, const Layout& layout) {
  if (!row.level.is_one_output || row.level[Column::box].column_step != 1) return "'columns'";
  const float* values = row[layout.columns[0]].data;
  for (const auto& order : finished_orders(row.level[Column::box].cell_step)) {
    const auto value_of = [&](Column column) {
      const auto place = std::ranges::find(order, column);
      return values[place - order.begin() +
                    (std::ranges::find(order, Column::box) < place ? 3 : 0)];
    };
    if (!is_fraction(value_of(Column::class_id)) && is_probability(value_of(Column::score)))
      return quoted_key({.columns = order});
  }
  return "'columns'";
}

Status validate_class_numbers(const Outputs& outputs) {
  const Level& level = outputs.table.levels[0];
  for (std::int64_t cell = 0; cell < level.cells; ++cell) {
    const Row row{level, outputs.values, cell};
    if (!is_fraction(row[Column::class_id][0])) continue;
    return misread("the class column holds a fraction, so the columns are in another order",
                   "set " + likely_columns(row, outputs.table.layout));
  }
  return {};
}

// Offsets to priors scatter around zero, so many of them would be boxes of negative size.
Status validate_sizes(const Outputs& outputs) {
  const Level& level = outputs.table.levels[0];
  const bool has_size = outputs.table.layout.box == BoxCoding::centre;
  const auto inverted = count_rows(level, outputs.values, [has_size](const Row& row) {
    const Slice box = row[Column::box];
    return box[2] < (has_size ? 0 : box[0]) || box[3] < (has_size ? 0 : box[1]);
  });
  if (inverted <= level.cells / 4) return {};
  return misread(
      "many boxes have a negative size. If they are offsets to priors, set 'detector: ssd_priors' "
      "and its 'priors', or export the model with its box decoding",
      has_size
          ? "set 'detector: none' for tensors"
          : "set 'box: centre' if they are centres and sizes, or 'detector: none' for tensors");
}

// Offsets are about one cell long. Centres in pixels average half the input's width.
Status validate_offsets(const Outputs& outputs) {
  const Level& level = outputs.table.levels[0];
  double sum = 0;
  for (std::int64_t cell = 0; cell < level.cells; ++cell)
    sum += Row{level, outputs.values, cell}[Column::box][0];
  if (!(sum > static_cast<double>(level.cells) * outputs.width / 4)) return {};
  const std::int64_t classes = level[Column::scores].width;
  return misread(
      "the boxes are in pixels, not relative to a grid",
      fmt::format(
          "set 'detector: yolov8' if the model has {} classes, or 'detector: yolov5' if it has {}; "
          "a YOLOX also needs 'channels: bgr', 'scale: 1' and 'place: corner'",
          classes + 1, classes));
}

// Unlike the candidates, these show a wrong layout in an image without objects.
Status validate_scores(const Detector& detector, const Outputs& outputs) {
  const Level& level = outputs.table.levels[0];
  const Layout& layout = outputs.table.layout;
  if (level.cells == 0) return {};
  if (layout.activation == Activation::none) {
    const Slice scores = Row{level, outputs.values, level.cells - 1}[Column::scores];
    for (std::int64_t id = 0; id < scores.size; ++id) {
      if (!is_probability(scores[id]) && !std::isnan(scores[id]))
        return bad_score(detector, outputs, scores[id]);
    }
    return {};
  }
  const auto has_logit = [](const Row& row) {
    const Slice scores = row[Column::scores];
    for (std::int64_t id = 0; id < scores.size; ++id) {
      if (!is_probability(scores[id])) return true;
    }
    return false;
  };
  if (count_rows(level, outputs.values, has_logit) > 0) return {};
  return misread("the scores already lie between 0 and 1, so they are not logits",
                 layout.box == BoxCoding::anchors_exp
                     ? "set 'activation: none', and also 'detector: yolov5_grids' for a YOLOv5 or "
                       "'detector: yolov7_grids' for a YOLOv7"
                     : "set 'activation: none'");
}

}  // namespace

// Models that an earlier release deployed get only the checks which that release made.
Status validate_rows(const Detector& detector, const Outputs& outputs) {
  const Layout& layout = outputs.table.layout;
  const bool is_new = detector.validates_fully || has_new_layout(detector);
  if (layout.box == BoxCoding::cell_offsets) HYPS_CHECK(validate_offsets(outputs));
  if (!layout.has(Column::scores)) {
    const bool checks_classes =
        layout.has(Column::class_id) && (is_new || outputs.table.levels[0].is_one_output);
    return checks_classes ? validate_class_numbers(outputs) : Status();
  }
  if (is_absolute(layout.box) && (is_new || detector.family == Family::ssd))
    HYPS_CHECK(validate_sizes(outputs));
  return is_new ? validate_scores(detector, outputs) : Status();
}

Status validate_candidates(const Detector& detector, const Outputs& outputs,
                           const std::vector<Candidate>& found) {
  for (const Candidate& box : found) {
    if (!is_probability(box.score)) return bad_score(detector, outputs, box.score);
  }
  const auto is_tiny = [](const Candidate& candidate) {
    const auto& [x1, y1, x2, y2] = candidate.box;
    return x2 > 0 && std::max({-x1, -y1, x2, y2}) < 1.5;
  };
  if (detector.fractions || found.empty() || !std::ranges::all_of(found, is_tiny)) return {};
  return misread("every box lies in the first pixel",
                 "set 'unit: fractions' and check 'box', or 'detector: yolov5_rows' if the rows "
                 "are not decoded");
}

}  // namespace hyps::answer

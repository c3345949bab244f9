// YOLOv5 and v7 (centre, size, objectness, classes), YOLOv8 and later (no objectness), YOLOX (as
// v5, but on a grid).
#include <algorithm>
#include <cmath>

#include "common/answer/candidates.hpp"

namespace hyps::answer {
namespace {

constexpr std::array kStrides{8, 16, 32, 64};

struct Cell {
  double x = 0;
  double y = 0;
  double stride = 1;
};

// Of each row of YOLOX: its cell, finest grid first. Empty: the rows are not those of this input.
std::vector<Cell> cells_of(const Outputs& outputs, std::int64_t rows) {
  std::vector<Cell> cells;
  for (const int stride : kStrides) {
    if (static_cast<std::int64_t>(cells.size()) == rows) break;
    const auto width = static_cast<std::int64_t>(outputs.width) / stride;
    const auto height = static_cast<std::int64_t>(outputs.height) / stride;
    if (static_cast<std::int64_t>(cells.size()) + width * height > rows) return {};
    for (std::int64_t y = 0; y < height; ++y) {
      for (std::int64_t x = 0; x < width; ++x) {
        cells.push_back(
            {static_cast<double>(x), static_cast<double>(y), static_cast<double>(stride)});
      }
    }
  }
  if (static_cast<std::int64_t>(cells.size()) != rows) cells.clear();
  return cells;
}

// YOLOX's centres are offsets of about one cell. Centres in pixels average half the input's width.
bool are_decoded(const Outputs& outputs, const Rows& rows, const float* values) {
  double sum = 0;
  for (std::int64_t r = 0; r < rows.count; ++r) sum += values[r * rows.row_step];
  return sum > static_cast<double>(rows.count) * outputs.width / 4;
}

// Each row's highest class score. It reads the tensor in memory order.
std::vector<float> highest_scores(const Rows& rows, const float* values, std::int64_t begin,
                                  std::int64_t end) {
  std::vector<float> highest(values + begin * rows.column_step,
                             values + (begin + 1) * rows.column_step);
  for (std::int64_t c = begin + 1; c < end; ++c) {
    const float* column = values + c * rows.column_step;
    for (std::size_t r = 0; r < highest.size(); ++r) highest[r] = std::max(highest[r], column[r]);
  }
  return highest;
}

}  // namespace

Rows rows_of(Detector::Layout layout, const cnn::Shape& shape) {
  const std::size_t rank = shape.size();
  if (rank < 2 || rank > 3 || (rank == 3 && shape[0] != 1)) return {};
  const std::int64_t first = shape[rank - 2];
  const std::int64_t last = shape[rank - 1];
  const bool turned = layout == Detector::Layout::yolov8 && first <= last;
  if (turned) return {last, first, 1, last};
  return {first, last, last, 1};
}

Candidates read_rows(const Detector& detector, const Outputs& outputs) {
  const Rows rows = rows_of(detector.layout, outputs.values[0].shape);
  const float* values = outputs.tensors[0].f32().data();
  const bool on_grid = detector.layout == Detector::Layout::yolox;
  const bool has_objectness = on_grid || detector.layout == Detector::Layout::yolov5;
  const std::int64_t end_of_classes = rows.columns - extra_columns(detector, outputs.values);
  const std::vector<Cell> cells = on_grid ? cells_of(outputs, rows.count) : std::vector<Cell>();
  if (on_grid && cells.empty() && rows.count > 0) {
    return invalid(
        "the detector's boxes do not match YOLOX's grids for this input; check the key detector in "
        "the model's YAML file");
  }
  if (on_grid && detector.validates && are_decoded(outputs, rows, values)) {
    return invalid(
        "the boxes are in pixels, not relative to YOLOX's grid; set 'detector: yolov5' and the "
        "preprocessing keys in the model's YAML file");
  }
  const std::int64_t first = has_objectness ? 5 : 4;
  const bool is_turned = rows.column_step > 1;
  const auto highest =
      is_turned ? highest_scores(rows, values, first, end_of_classes) : std::vector<float>();
  std::vector<Candidate> found;
  for (std::int64_t r = 0; r < rows.count; ++r) {
    if (is_turned && !is_candidate(detector, highest[static_cast<std::size_t>(r)])) continue;
    const float* row = values + r * rows.row_step;
    const auto at = [row, &rows](std::int64_t column) {
      return static_cast<double>(row[column * rows.column_step]);
    };
    const double objectness = has_objectness ? at(4) : 1;
    if (!is_candidate(detector, objectness)) continue;  // nor what is no number
    std::int64_t best = first;
    for (std::int64_t c = first + 1; c < end_of_classes; ++c) {
      if (at(c) > at(best)) best = c;
    }
    const double score = objectness * at(best);
    if (!is_candidate(detector, score)) continue;
    const int id = static_cast<int>(best - first);
    if (on_grid) {
      const Cell& cell = cells[static_cast<std::size_t>(r)];
      found.push_back(around(id, score, (at(0) + cell.x) * cell.stride,
                             (at(1) + cell.y) * cell.stride, std::exp(at(2)) * cell.stride,
                             std::exp(at(3)) * cell.stride));
    } else {
      const double x = detector.fractions ? outputs.width : 1;
      const double y = detector.fractions ? outputs.height : 1;
      found.push_back(around(id, score, at(0) * x, at(1) * y, at(2) * x, at(3) * y));
    }
    for (std::int64_t c = end_of_classes; c < rows.columns; ++c)
      found.back().extra.push_back(at(c));
  }
  return found;
}

}  // namespace hyps::answer

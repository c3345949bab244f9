// Turns the rows of a table into candidate boxes, for every combination of a layout's choices.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cmath>
#include <cstdlib>
#include <optional>
#include <span>

#include "common/vision/answer/candidates.hpp"
#include "common/vision/answer/not_finite.hpp"
#include "common/vision/answer/rows.hpp"
#include "common/vision/types/portable_math.hpp"

namespace hyps::answer {
namespace {

// A run of a level's rows that covers the input once.
struct Grid {
  std::int64_t first_row = 0;
  std::int64_t width = 1;
  std::int64_t height = 1;
  double across = 1;  // The size of a cell in pixels.
  double down = 1;
  std::int64_t first_anchor = 0;
  std::int64_t per_cell = 1;  // Adjacent rows of one cell.
  std::span<const int> priors = {};
};
using Grids = std::vector<std::vector<Grid>>;  // For each level.

// The grid of the stride with this index; nothing if the layout has none.
std::optional<Grid> grid_of_stride(const Outputs& outputs, std::size_t index, bool rounds_up) {
  const Layout& layout = outputs.table.layout;
  if (index >= layout.strides.size()) return std::nullopt;
  const int stride = layout.strides[index];
  const auto count = [&](double pixels) {
    return (static_cast<std::int64_t>(pixels) + (rounds_up ? stride - 1 : 0)) / stride;
  };
  Grid grid{0, count(outputs.width), count(outputs.height), 1.0 * stride, 1.0 * stride};
  if (!layout.per_cell.empty() && !uses_anchors(layout.box))
    grid.per_cell = layout.per_cell[std::min(index, layout.per_cell.size() - 1)];
  if (!uses_priors(layout.box)) return grid;
  if (index >= layout.priors.size() || grid.width == 0 || grid.height == 0) return std::nullopt;
  grid.priors = layout.priors[index];
  grid.per_cell = std::ssize(grid.priors);
  if (layout.box == BoxCoding::prior_offsets) {
    grid.across = outputs.width / static_cast<double>(grid.width);
    grid.down = outputs.height / static_cast<double>(grid.height);
  }
  return grid;
}

// Levels that do not have the shape of a grid take as many strides as their rows fill. Each stride
// then has one grid for each of its `per_stride` anchors. They must use all `anchors`, if any.
Grids fit_grids(const Outputs& outputs, bool rounds_up, std::int64_t anchors,
                std::int64_t per_stride) {
  std::size_t stride = 0;
  std::int64_t anchor = 0;
  Grids grids;
  for (const Level& level : outputs.table.levels) {
    grids.emplace_back();
    if (level.grid_width > 0) {
      if (uses_priors(outputs.table.layout.box)) return {};
      const std::int64_t height = level.cells / level.grid_width;
      grids.back().push_back({0, level.grid_width, height,
                              outputs.width / static_cast<double>(level.grid_width),
                              outputs.height / static_cast<double>(height), anchor});
      anchor += level.anchors;
      continue;
    }
    std::int64_t rows = 0;
    while (rows < level.cells) {
      auto grid = grid_of_stride(outputs, stride++, rounds_up);
      if (!grid) return {};
      for (std::int64_t i = 0; i < per_stride; ++i) {
        grid->first_row = rows;
        grid->first_anchor = anchor++;
        grids.back().push_back(*grid);
        rows += grid->width * grid->height * grid->per_cell;
      }
    }
    if (rows != level.cells) return {};
  }
  return anchors == 0 || anchor == anchors ? grids : Grids();
}

Grids find_grids(const Detector& detector, const Outputs& outputs) {
  const std::int64_t anchors =
      uses_anchors(outputs.table.layout.box) ? std::ssize(detector.anchors) : 0;
  for (const bool rounds_up : {false, true}) {
    for (std::int64_t per_stride = 1; per_stride <= std::max<std::int64_t>(anchors, 1);
         ++per_stride) {
      if (Grids grids = fit_grids(outputs, rounds_up, anchors, per_stride); !grids.empty())
        return grids;
    }
  }
  return {};
}

// SSD scales its offsets by these.
constexpr double kCentreVariance = 0.1;
constexpr double kSizeVariance = 0.2;

double sigmoid(double x) { return 1 / (1 + portable::exp(-x)); }

// The mean of a distribution over the distances 0, 1, 2 and so on, or else the only value.
double distance(const Slice& box, std::int64_t side) {
  const std::int64_t bins = box.size / 4;
  const Slice logits{box.data + side * bins * box.step, bins, box.step};
  double highest = logits[0];
  if (bins == 1) return highest;
  for (std::int64_t i = 1; i < bins; ++i) highest = std::max(highest, logits[i]);
  double sum = 0;
  double weighted = 0;
  for (std::int64_t i = 0; i < bins; ++i) {
    const double weight = portable::exp(logits[i] - highest);
    sum += weight;
    weighted += weight * static_cast<double>(i);
  }
  return weighted / sum;
}

class Decoder {
 public:
  Decoder(const Detector& detector, const Outputs& outputs, Grids grids)
      : detector_(detector),
        outputs_(outputs),
        layout_(outputs.table.layout),
        grids_(std::move(grids)) {}

  Result<std::vector<Candidate>> run() && {
    for (const Level& level : outputs_.table.levels) {
      const std::vector<float> highest = highest_scores(level);
      for (std::int64_t cell = 0; cell < level.cells; ++cell) {
        if (!highest.empty() && !is_candidate(activated(highest[static_cast<std::size_t>(cell)])))
          continue;
        for (std::int64_t anchor = 0; anchor < level.anchors; ++anchor) {
          read({level, outputs_.values, cell, anchor});
        }
      }
      ++level_;
    }
    if (has_nan_) return not_finite("the scores of the boxes are");
    return std::move(found_);
  }

 private:
  // Negative scores pass too, so that validation can report them. NaN fails the whole image.
  bool is_candidate(double score) {
    has_nan_ = has_nan_ || std::isnan(score);
    return score >= detector_.score || (detector_.validates && score < -kScoreSlack);
  }

  [[nodiscard]] double activated(double value) const {
    return layout_.activation == Activation::none ? value : sigmoid(value);
  }

  // Where each class is contiguous, this finds each cell's highest score in memory order, which is
  // faster than row by row. It is empty if that score does not decide on a row.
  [[nodiscard]] std::vector<float> highest_scores(const Level& level) const {
    if (level[Column::scores].cell_step != 1 || level.anchors != 1 || level.cells == 0 ||
        level[Column::objectness].width > 0 || layout_.activation == Activation::softmax) {
      return {};
    }
    const Slice scores = Row{level, outputs_.values}[Column::scores];
    std::vector<float> highest(scores.data, scores.data + level.cells);
    for (std::int64_t id = 1; id < scores.size; ++id) {
      const float* column = scores.data + id * scores.step;
      for (std::size_t i = 0; i < highest.size(); ++i) highest[i] = std::max(highest[i], column[i]);
    }
    return highest;
  }

  void read(const Row& row) {
    const bool has_objectness = row.level[Column::objectness].width > 0;
    const bool multiplies = layout_.objectness == Objectness::product;
    const double objectness = has_objectness ? activated(row[Column::objectness][0]) : 1;
    if (multiplies && !is_candidate(objectness)) return;
    const auto combined = [&](double probability) {
      const double product = objectness * probability;
      return multiplies || !has_objectness ? product : std::sqrt(product);
    };
    const Slice scores = row[Column::scores];
    if (scores.size == 0) {
      const double score = combined(activated(row[Column::score][0]));
      const double id = row.level[Column::class_id].width > 0 ? row[Column::class_id][0] : 0;
      // Such models fill unused rows with zeros or negative numbers.
      if (is_candidate(score) && score >= detector_.score)
        add(row, id >= 0 && id <= kMaxClassId ? static_cast<int>(id) : 0, score);
      return;
    }
    const std::int64_t begin = layout_.background == Background::first ? 1 : 0;
    const std::int64_t end = scores.size - (layout_.background == Background::last ? 1 : 0);
    std::int64_t best = begin;
    for (std::int64_t id = begin + 1; id < end; ++id) {
      if (scores[id] > scores[best]) best = id;
    }
    const bool is_softmax = layout_.activation == Activation::softmax;
    double sum = 0;
    for (std::int64_t id = 0; is_softmax && id < scores.size; ++id)
      sum += portable::exp(scores[id] - scores[best]);
    const bool takes_all = layout_.per_box == PerBox::all;
    for (std::int64_t id = takes_all ? begin : best; id < (takes_all ? end : best + 1); ++id) {
      const double score = combined(is_softmax ? portable::exp(scores[id] - scores[best]) / sum
                                               : activated(scores[id]));
      if (is_candidate(score)) add(row, static_cast<int>(id), score);
    }
  }

  void add(const Row& row, int id, double score) {
    const Box box = is_absolute(layout_.box) ? absolute_box(row) : box_in_cell(row);
    Candidate& candidate = found_.emplace_back(Candidate{id, score, box});
    const Slice extra = row[Column::extra];
    for (std::int64_t i = 0; i < extra.size; ++i) {
      candidate.extra.push_back(detector_.task == Task::pose
                                    ? keypoint_value(row, extra[i], i % detector_.keypoints.values)
                                    : extra[i]);
    }
  }

  struct Cell {
    double x, y, across, down;
    double width = 0;  // Of its anchor or prior, in pixels.
    double height = 0;
  };
  [[nodiscard]] Cell cell_of(const Row& row) const {
    const auto& grids = grids_[level_];
    const Grid& grid = *std::find_if(grids.rbegin(), grids.rend(),
                                     [&](const Grid& each) { return each.first_row <= row.cell; });
    const auto [index, within] = std::div(row.cell - grid.first_row, grid.per_cell);
    const auto [y, x] = std::div(index, grid.width);
    Cell cell{static_cast<double>(x), static_cast<double>(y), grid.across, grid.down};
    if (uses_anchors(layout_.box)) {
      const Anchor& anchor =
          detector_.anchors[static_cast<std::size_t>(grid.first_anchor + row.anchor)];
      const bool in_cells = layout_.box == BoxCoding::anchors_in_cells;
      cell.width = anchor.width * (in_cells ? cell.across : 1);
      cell.height = anchor.height * (in_cells ? cell.down : 1);
    } else if (uses_priors(layout_.box)) {
      const double side = grid.priors[static_cast<std::size_t>(within)];
      const bool clips = layout_.box == BoxCoding::prior_offsets;  // SSD does, to the input's size.
      cell.width = clips ? std::min<double>(side, outputs_.width) : side;
      cell.height = clips ? std::min<double>(side, outputs_.height) : side;
    }
    return cell;
  }

  // `axis` is 0 for x, 1 for y and 2 for the confidence. Each kind of box has the coding of the
  // best-known model with keypoints that uses it.
  [[nodiscard]] double keypoint_value(const Row& row, double value, std::int64_t axis) const {
    if (axis == 2) return activated(value);
    if (is_absolute(layout_.box)) return value;
    const Cell cell = cell_of(row);
    const double index = axis == 0 ? cell.x : cell.y;
    const double stride = axis == 0 ? cell.across : cell.down;
    const double size = axis == 0 ? cell.width : cell.height;
    if (uses_priors(layout_.box)) return (index + 0.5) * stride + kCentreVariance * value * size;
    if (layout_.box == BoxCoding::pixel_offsets) return (index + 0.5) * stride + value;
    if (layout_.box == BoxCoding::distances) return (index + 2 * value) * stride;
    if (!uses_anchors(layout_.box)) return (index + value) * stride;
    return detector_.keypoints.values == 2 ? index * stride + value * size
                                           : (index + 2 * value - 0.5) * stride;
  }

  [[nodiscard]] Box absolute_box(const Row& row) const {
    const Slice box = row[Column::box];
    const double x = detector_.fractions ? outputs_.width : 1;
    const double y = detector_.fractions ? outputs_.height : 1;
    if (layout_.box == BoxCoding::centre)
      return box_around({box[0] * x, box[1] * y}, box[2] * x, box[3] * y);
    if (layout_.box == BoxCoding::rows_first)
      return {box[1] * x, box[0] * y, box[3] * x, box[2] * y};
    return {box[0] * x, box[1] * y, box[2] * x, box[3] * y};
  }

  [[nodiscard]] Box box_in_cell(const Row& row) const {
    const Slice box = row[Column::box];
    const Cell cell = cell_of(row);
    const auto at = [&cell](double x, double y, double width, double height) {
      return box_around({(cell.x + x) * cell.across, (cell.y + y) * cell.down}, width, height);
    };
    if (layout_.box == BoxCoding::cell_offsets) {
      return at(box[0], box[1], portable::exp(box[2]) * cell.across,
                portable::exp(box[3]) * cell.down);
    }
    if (uses_priors(layout_.box)) {
      return at(0.5 + kCentreVariance * box[0] * cell.width / cell.across,
                0.5 + kCentreVariance * box[1] * cell.height / cell.down,
                cell.width * portable::exp(kSizeVariance * box[2]),
                cell.height * portable::exp(kSizeVariance * box[3]));
    }
    if (layout_.box == BoxCoding::pixel_offsets)
      return at(0.5 + box[0] / cell.across, 0.5 + box[1] / cell.down, box[2], box[3]);
    if (uses_distances(layout_.box)) {
      const double origin = layout_.box == BoxCoding::distances ? 0.5 : 0;
      return {(cell.x + origin - distance(box, 0)) * cell.across,
              (cell.y + origin - distance(box, 1)) * cell.down,
              (cell.x + origin + distance(box, 2)) * cell.across,
              (cell.y + origin + distance(box, 3)) * cell.down};
    }
    if (layout_.box == BoxCoding::anchors_squared) {
      const auto twice = [&](std::int64_t i) { return 2 * activated(box[i]); };
      return at(twice(0) - 0.5, twice(1) - 0.5, twice(2) * twice(2) * cell.width,
                twice(3) * twice(3) * cell.height);
    }
    return at(activated(box[0]), activated(box[1]), portable::exp(box[2]) * cell.width,
              portable::exp(box[3]) * cell.height);
  }

  const Detector& detector_;
  const Outputs& outputs_;
  const Layout& layout_;
  Grids grids_;
  std::size_t level_ = 0;
  std::vector<Candidate> found_;
  bool has_nan_ = false;
};

}  // namespace

Result<std::vector<Candidate>> decode(const Detector& detector, const Outputs& outputs) {
  Grids grids;
  if (!is_absolute(outputs.table.layout.box)) {
    grids = find_grids(detector, outputs);
    if (grids.empty()) {
      return invalid(
          fmt::format("the detector's boxes do not match the grids of strides {} for this input; "
                      "set 'strides', 'priors' or "
                      "'detector' in the model's YAML file. {}",
                      fmt::join(outputs.table.layout.strides, ", "), kSearchAdvice));
    }
  }
  return Decoder(detector, outputs, std::move(grids)).run();
}

}  // namespace hyps::answer

// The choices that make up the layout of a detector's outputs. docs/model-settings.md explains
// each. The value `usual`, an empty list and 0 leave a choice to the detector's family.
#pragma once

#include <algorithm>
#include <string>
#include <vector>

namespace hyps::answer {

enum class Axes { usual, boxes_first, boxes_last, either, grid, grid_channels_last };

// `extra` holds the keypoints, the mask weights or the angle, depending on the task.
enum class Column { batch, box, objectness, score, class_id, scores, extra };

enum class BoxCoding {
  usual,
  corners,
  centre,
  rows_first,
  cell_offsets,
  prior_offsets,
  unclipped_prior_offsets,
  pixel_offsets,
  anchors_exp,
  anchors_in_cells,
  anchors_squared,
  distances,
  distances_from_corner
};

enum class Activation { usual, none, sigmoid, softmax };
enum class Background { usual, none, first, last };
enum class Objectness { usual, product, geometric_mean };
enum class PerBox { usual, best, all };

struct Layout {
  // The names of each level's outputs: one that has all columns, or one for each column.
  std::vector<std::vector<std::string>> outputs = {};
  Axes axes = Axes::usual;
  std::vector<Column> columns = {};
  BoxCoding box = BoxCoding::usual;
  Activation activation = Activation::usual;
  Background background = Background::usual;
  Objectness objectness = Objectness::usual;
  PerBox per_box = PerBox::usual;
  int bins = 0;                   // The number of values for each distance.
  std::vector<int> strides = {};  // In pixels, for outputs that do not have the shape of a grid.
  std::vector<std::vector<int>> priors =
      {};  // For each stride, the sides of its squares in pixels.
  // For each stride, the number of adjacent rows that belong to one cell. The last one repeats.
  std::vector<int> per_cell = {};

  bool operator==(const Layout&) const = default;
  [[nodiscard]] bool has(Column column) const { return std::ranges::count(columns, column) > 0; }
};

// Whether a box's four numbers are coordinates on the input, and do not depend on a cell.
inline bool is_absolute(BoxCoding box) {
  return box >= BoxCoding::corners && box <= BoxCoding::rows_first;
}
inline bool uses_priors(BoxCoding box) {
  return box == BoxCoding::prior_offsets || box == BoxCoding::unclipped_prior_offsets;
}
inline bool uses_anchors(BoxCoding box) {
  return box >= BoxCoding::anchors_exp && box <= BoxCoding::anchors_squared;
}
inline bool uses_distances(BoxCoding box) { return box >= BoxCoding::distances; }

// The YAML lines for the choices that are made, except `box`.
std::string to_yaml(const Layout& layout);

}  // namespace hyps::answer

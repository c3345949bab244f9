// Views a detector's outputs as tables with one row for each candidate box.
#pragma once

#include <array>
#include <optional>
#include <vector>

#include "common/vision/answer/detector.hpp"

namespace hyps::answer {

// Where one group of columns lies in an output. All distances are in elements.
struct Field {
  std::size_t output = 0;
  std::int64_t width = 0;  // 0 if the layout does not have this group.
  std::int64_t offset = 0;
  std::int64_t cell_step = 0;
  std::int64_t anchor_step = 0;
  std::int64_t column_step = 0;
};

// It has cells x anchors rows.
struct Level {
  std::int64_t cells = 0;
  std::int64_t anchors = 1;
  std::int64_t grid_width = 0;  // In cells, or 0 if the output does not have the shape of a grid.
  bool is_one_output = false;
  std::array<Field, static_cast<std::size_t>(Column::extra) + 1> fields = {};

  Field& operator[](Column column) { return fields.at(static_cast<std::size_t>(column)); }
  const Field& operator[](Column column) const {
    return fields.at(static_cast<std::size_t>(column));
  }
};

struct Table {
  Layout layout;              // Complete.
  std::vector<Level> levels;  // At least one. Those with more cells come first.
};

// Every field of the result lies within its output. Errors: invalid, if the layout does not fit.
Result<Table> table_of(const Detector& detector, const std::vector<cnn::Value>& outputs);

}  // namespace hyps::answer

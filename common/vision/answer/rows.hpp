// Reads the values of a table's rows.
#pragma once

#include <vector>

#include "common/vision/answer/table.hpp"

namespace hyps::answer {

// The values of one field in one row.
struct Slice {
  const float* data = nullptr;
  std::int64_t size = 0;
  std::int64_t step = 0;

  double operator[](std::int64_t i) const { return data[i * step]; }
};

struct Row {
  const Level& level;
  const std::vector<const float*>& outputs;
  std::int64_t cell = 0;
  std::int64_t anchor = 0;

  Slice operator[](Column column) const {
    const Field& field = level[column];
    return {
        outputs[field.output] + field.offset + cell * field.cell_step + anchor * field.anchor_step,
        field.width, field.column_step};
  }
};

// The number of rows for which `holds(row)` is true.
template <typename Predicate>
std::int64_t count_rows(const Level& level, const std::vector<const float*>& outputs,
                        const Predicate& holds) {
  std::int64_t count = 0;
  for (std::int64_t cell = 0; cell < level.cells; ++cell) {
    for (std::int64_t anchor = 0; anchor < level.anchors; ++anchor) {
      if (holds(Row{level, outputs, cell, anchor})) ++count;
    }
  }
  return count;
}

}  // namespace hyps::answer

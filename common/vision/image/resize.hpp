// Resizes with the values of Pillow or OpenCV, and with the same bits everywhere (README.md). The
// image comes row by row, and only the rows that the next row of the result needs are held.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "common/vision/image/row_filter.hpp"
#include "common/vision/image/taps.hpp"

namespace hyps::image {

struct Pixels {
  int width = 0;
  int height = 0;
  int channels = 3;
  std::vector<std::uint8_t> data;  // interleaved
};

class Resizer {
 public:
  // `first` is the direction that is resized first, which is horizontal in the upright image.
  // REQUIRES: x.source and y.source are the picture's sides; first + count <= target < 2^31.
  Resizer(const Axis& x, const Axis& y, int channels, Filter filter, Direction first);

  [[nodiscard]] std::int64_t held_bytes() const;  // besides the result
  // The next row of the picture, from above.
  void add(const std::uint8_t* row);
  // REQUIRES: all rows were added.
  Pixels take() { return std::move(result_); }

 private:
  [[nodiscard]] std::uint8_t* held_row(std::int64_t source);
  [[nodiscard]] std::size_t line() const {
    return static_cast<std::size_t>(result_.width) * static_cast<std::size_t>(result_.channels);
  }
  void finish_row();

  std::int64_t last_row_;                  // Of the source.
  std::vector<Taps> rows_;                 // Empty if the result is.
  std::unique_ptr<RowFilter> row_filter_;  // Null if the result is empty.
  std::size_t most_held_ = 0;              // In rows.
  std::vector<std::uint8_t> held_;
  std::vector<const std::uint8_t*> window_;  // The held rows that make one row of the result.
  std::int64_t added_ = 0;
  std::size_t finished_ = 0;
  Pixels result_;
};

}  // namespace hyps::image

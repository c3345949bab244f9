// Antialiased bilinear resize in integers: the same bits everywhere, and PIL's values (README.md).
// The picture comes row by row; of it only those rows are held that the next row of the result
// needs.
#pragma once

#include <cstdint>
#include <utility>
#include <vector>

namespace hyps::image {

struct Pixels {
  int width = 0;
  int height = 0;
  int channels = 3;
  std::vector<std::uint8_t> data;  // interleaved
};

// One direction of a resize: `source` pixels become `target`, of which only `count` from `first` on
// are wanted.
struct Axis {
  std::int64_t source = 1;
  std::int64_t target = 1;
  std::int64_t first = 0;
  std::int64_t count = 1;
};

// The source pixels that make one target pixel, with weights that sum to 2^22.
struct Taps {
  std::int64_t first = 0;
  std::vector<std::int32_t> weights;
};

// The taps of all target columns, filled up with zeros to the same number.
struct Filter {
  std::pair<std::int64_t, std::int64_t> source;  // the range of columns that it reads
  std::size_t taps = 0;
  std::vector<std::size_t> firsts;  // relative to that range
  std::vector<std::int32_t> weights;
};

class Resizer {
 public:
  // The direction that is resized first; its values are rounded to 8 bits before the other one.
  enum class First { horizontal, vertical };

  // REQUIRES: x.source and y.source are the picture's sides; first + count <= target < 2^31.
  Resizer(const Axis& x, const Axis& y, int channels, First order);

  [[nodiscard]] std::int64_t held_bytes() const;  // besides the result
  // The next row of the picture, from above.
  void add(const std::uint8_t* row);
  // REQUIRES: all rows were added.
  Pixels take() { return std::move(result_); }

 private:
  [[nodiscard]] std::uint8_t* held_row(std::int64_t source);
  [[nodiscard]] std::size_t line() const {
    return columns_.firsts.size() * static_cast<std::size_t>(result_.channels);
  }
  [[nodiscard]] std::size_t sums_size() const;
  [[nodiscard]] std::size_t widened_size() const;
  void resize_row(const std::uint8_t* source, std::uint8_t* target);
  void finish_row();

  First order_;
  Filter columns_;
  std::vector<Taps> rows_;
  std::size_t stride_;     // of a row between the two directions
  std::size_t most_held_;  // rows
  std::vector<std::uint8_t> held_;
  std::vector<std::int32_t> sums_;
  std::vector<std::int32_t> widened_;  // a source row
  std::vector<std::uint8_t> between_;
  std::int64_t added_ = 0;
  std::size_t finished_ = 0;
  Pixels result_;
};

}  // namespace hyps::image

// Pillow's arithmetic: each direction is a weighted sum that is rounded to 8 bits.
#include <algorithm>
#include <cstring>

#include "common/vision/image/row_filter.hpp"

namespace hyps::image {
namespace {

constexpr std::size_t kLanes = 4;
constexpr std::int32_t kHalf = 1 << (kConvolutionBits - 1);

std::uint8_t rounded(std::int32_t sum) {
  return static_cast<std::uint8_t>(std::clamp(sum >> kConvolutionBits, 0, 255));
}

// The taps of all target columns, filled up with zeros to the same number.
struct Columns {
  explicit Columns(const std::vector<Taps>& columns) {
    for (const Taps& column : columns) taps = std::max(taps, column.weights.size());
    weights.reserve(columns.size() * taps);
    for (const Taps& column : columns) {
      firsts.push_back(static_cast<std::size_t>(column.first - columns.front().first));
      weights.insert(weights.end(), column.weights.begin(), column.weights.end());
      weights.resize(firsts.size() * taps);
    }
  }

  std::size_t taps = 0;
  std::vector<std::size_t> firsts;  // Relative to the first column's.
  std::vector<std::int32_t> weights;
};

// One pixel is one vector. Lanes beyond its channels hold the next pixel, and are overwritten.
using Lanes [[gnu::vector_size(kLanes * sizeof(std::int32_t))]] = std::int32_t;

template <std::size_t taps>
void filter_pixels(const std::int32_t* source, const Columns& columns, std::size_t channels,
                   std::int32_t* sums) {
  const std::size_t count = taps == 0 ? columns.taps : taps;
  if constexpr (taps > 0) channels = 3;
  const std::int32_t* weights = columns.weights.data();
  for (const std::size_t first : columns.firsts) {
    const std::int32_t* window = source + first * channels;
    Lanes sum = Lanes{} + kHalf;
    for (std::size_t k = 0; k < count; ++k) {
      Lanes pixel;
      std::memcpy(&pixel, window + k * channels, sizeof(pixel));
      sum += pixel * weights[k];
    }
    std::memcpy(sums, &sum, sizeof(sum));
    weights += count;
    sums += channels;
  }
}

// Unrolls the loop over the taps for colour images, unless the taps are many.
template <std::size_t taps = 8>
void filter_row(const std::int32_t* source, const Columns& columns, std::size_t channels,
                std::int32_t* sums) {
  if constexpr (taps > 0) {
    if (columns.taps != taps || channels != 3)
      return filter_row<taps - 1>(source, columns, channels, sums);
  }
  filter_pixels<taps>(source, columns, channels, sums);
}

class Convolution final : public RowFilter {
 public:
  Convolution(const std::vector<Taps>& columns, std::size_t channels, Direction first)
      : columns_(columns),
        channels_(channels),
        across_first_(first == Direction::horizontal),
        skipped_(static_cast<std::size_t>(columns.front().first) * channels),
        source_bytes_(static_cast<std::size_t>(columns.back().end()) * channels - skipped_),
        target_bytes_(columns.size() * channels),
        sums_(std::max(held_row_bytes(), target_bytes_) + kLanes),
        widened_(source_bytes_ + columns_.taps * channels + kLanes),
        between_(across_first_ ? 0 : source_bytes_) {}

  [[nodiscard]] std::size_t held_row_bytes() const override {
    return across_first_ ? target_bytes_ : source_bytes_;
  }
  [[nodiscard]] std::size_t scratch_bytes() const override {
    return (sums_.size() + widened_.size()) * sizeof(std::int32_t) + between_.size();
  }

  void hold(const std::uint8_t* row, std::uint8_t* held) override {
    if (across_first_) return resize_across(row + skipped_, held);
    std::copy_n(row + skipped_, source_bytes_, held);
  }

  void combine(std::span<const std::uint8_t* const> rows, std::span<const std::int32_t> weights,
               std::uint8_t* target) override {
    vectorised([&, sums = sums_.data(), size = held_row_bytes()] {
      std::fill_n(sums, size, kHalf);
      for (std::size_t k = 0; k < rows.size(); ++k) {
        const std::uint8_t* row = rows[k];
        const std::int32_t weight = weights[k];
        for (std::size_t i = 0; i < size; ++i) sums[i] += weight * row[i];
      }
      std::transform(sums, sums + size, across_first_ ? target : between_.data(), rounded);
    });
    if (!across_first_) resize_across(between_.data(), target);
  }

 private:
  void resize_across(const std::uint8_t* source, std::uint8_t* target) {
    vectorised([&] {
      std::copy_n(source, source_bytes_, widened_.data());
      filter_row(widened_.data(), columns_, channels_, sums_.data());
      std::transform(sums_.data(), sums_.data() + target_bytes_, target, rounded);
    });
  }

  Columns columns_;
  std::size_t channels_;
  bool across_first_;
  std::size_t skipped_;       // The bytes of a source row before those that are read.
  std::size_t source_bytes_;  // Those that are read.
  std::size_t target_bytes_;
  // Both leave room for the last pixel's vector, and the widened row for taps of weight zero.
  std::vector<std::int32_t> sums_;
  std::vector<std::int32_t> widened_;
  std::vector<std::uint8_t> between_;  // A row between the two directions.
};

}  // namespace

std::unique_ptr<RowFilter> make_convolution(const std::vector<Taps>& columns, std::size_t channels,
                                            Direction first) {
  return std::make_unique<Convolution>(columns, channels, first);
}

}  // namespace hyps::image

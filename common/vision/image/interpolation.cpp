// OpenCV's arithmetic: a target pixel is a blend of at most four source pixels. A row is held as
// the left neighbours of all target columns, followed by their right neighbours, so that blending
// is the same operation on every byte.
#include <algorithm>
#include <cstring>

#include "common/vision/image/row_filter.hpp"

namespace hyps::image {
namespace {

constexpr std::size_t kWord = 4;  // The bytes that are copied for a pixel.

struct WeightPair {
  std::uint16_t a;
  std::uint16_t b;
};

WeightPair pair_of(std::span<const std::int32_t> weights) {
  return {static_cast<std::uint16_t>(weights[0]),
          static_cast<std::uint16_t>(weights.size() > 1 ? weights[1] : 0)};
}

// The weighted sum over 16. The weights are split so that vectors of 16 bits can compute it.
std::uint16_t first_blend(std::uint8_t a, std::uint8_t b, WeightPair weights) {
  const auto low = static_cast<std::uint16_t>(a * (weights.a & 15) + b * (weights.b & 15));
  return static_cast<std::uint16_t>(a * (weights.a >> 4) + b * (weights.b >> 4) + (low >> 4));
}

// Each product is truncated before the sum is rounded.
std::uint8_t second_blend(std::uint16_t a, std::uint16_t b, WeightPair weights) {
  const auto high = [](std::uint32_t x, std::uint32_t y) {
    return static_cast<std::uint16_t>(x * y >> 16);
  };
  const auto sum = static_cast<std::uint16_t>(high(a, weights.a) + high(b, weights.b) + 2);
  return static_cast<std::uint8_t>(sum >> 2);
}

class Interpolation final : public RowFilter {
 public:
  Interpolation(const std::vector<Taps>& columns, std::int64_t source_width, std::size_t channels,
                Direction first)
      : channels_(channels),
        across_first_(first == Direction::horizontal),
        source_bytes_(static_cast<std::size_t>(source_width) * channels),
        target_bytes_(columns.size() * channels) {
    const auto offset_of = [&](std::int64_t x) {
      return static_cast<std::uint32_t>(std::clamp<std::int64_t>(x, 0, source_width - 1) *
                                        static_cast<std::int64_t>(channels));
    };
    for (const Taps& taps : columns) {
      lefts_.push_back(offset_of(taps.first));
      rights_.push_back(offset_of(taps.end() - 1));
      left_weights_.insert(left_weights_.end(), channels, pair_of(taps.weights).a);
      right_weights_.insert(right_weights_.end(), channels, pair_of(taps.weights).b);
      blends_columns_ = blends_columns_ || taps.weights.size() > 1;
    }
  }

  [[nodiscard]] std::size_t held_row_bytes() const override { return 2 * target_bytes_ + kWord; }
  [[nodiscard]] std::size_t scratch_bytes() const override { return 0; }

  void hold(const std::uint8_t* row, std::uint8_t* held) override {
    gather(row, lefts_, held);
    if (blends_columns_) gather(row, rights_, held + target_bytes_);
  }

  void combine(std::span<const std::uint8_t* const> rows, std::span<const std::int32_t> weights,
               std::uint8_t* target) override {
    if (rows.size() == 1 && !blends_columns_) {
      std::copy_n(rows[0], target_bytes_, target);
      return;
    }
    vectorised([&] { blend(rows.front(), rows.back(), pair_of(weights), target); });
  }

 private:
  // Copies whole words, except at the end of the row. The next pixel overwrites the surplus.
  void gather(const std::uint8_t* row, std::span<const std::uint32_t> offsets,
              std::uint8_t* target) const {
    const std::size_t channels = channels_;
    const auto near_end = std::ranges::partition_point(
        offsets, [this](std::uint32_t offset) { return offset + kWord <= source_bytes_; });
    auto at = offsets.begin();
#pragma GCC unroll 4
    for (; at != near_end; ++at, target += channels) std::memcpy(target, row + *at, kWord);
    for (; at != offsets.end(); ++at, target += channels) std::memcpy(target, row + *at, channels);
  }

  void blend(const std::uint8_t* above, const std::uint8_t* below, WeightPair down,
             std::uint8_t* __restrict target) const {
    const std::size_t size = target_bytes_;
    const std::uint16_t* left = left_weights_.data();
    const std::uint16_t* right = right_weights_.data();
    if (across_first_) {
      for (std::size_t i = 0; i < size; ++i) {
        const WeightPair across{left[i], right[i]};
        target[i] = second_blend(first_blend(above[i], above[size + i], across),
                                 first_blend(below[i], below[size + i], across), down);
      }
      return;
    }
    for (std::size_t i = 0; i < size; ++i) {
      target[i] =
          second_blend(first_blend(above[i], below[i], down),
                       first_blend(above[size + i], below[size + i], down), {left[i], right[i]});
    }
  }

  std::size_t channels_;
  bool across_first_;
  bool blends_columns_ = false;  // Otherwise, all right neighbours have the weight zero.
  std::size_t source_bytes_;
  std::size_t target_bytes_;
  // For each target column, the offset of its neighbour in a source row.
  std::vector<std::uint32_t> lefts_;
  std::vector<std::uint32_t> rights_;
  // For each byte of a target row.
  std::vector<std::uint16_t> left_weights_;
  std::vector<std::uint16_t> right_weights_;
};

}  // namespace

std::unique_ptr<RowFilter> make_interpolation(const std::vector<Taps>& columns,
                                              std::int64_t source_width, std::size_t channels,
                                              Direction first) {
  return std::make_unique<Interpolation>(columns, source_width, channels, first);
}

}  // namespace hyps::image

// The weights of each filter: which source pixels make a target pixel, and how much each counts.
// The floating-point operations and their order are part of a filter's definition.
#pragma once

#include <cstdint>
#include <vector>

#include "common/vision/image/image.hpp"

namespace hyps::image {

using Filter = Preprocess::Filter;

// One direction of a resize: `source` pixels become `target`, of which only `count` from `first` on
// are wanted.
struct Axis {
  std::int64_t source = 1;
  std::int64_t target = 1;
  std::int64_t first = 0;
  std::int64_t count = 1;
  // The source arrives mirrored, and so does the result. `first` counts in the unmirrored image.
  bool is_mirrored = false;
};

// `nearest` and `opencv` interpolate between at most two pixels. The others are convolutions, which
// widen when they shrink.
constexpr bool interpolates(Filter filter) {
  return filter == Filter::nearest || filter == Filter::opencv;
}

// The weights are fixed-point numbers with this many bits after the point.
inline constexpr int kInterpolationBits = 11;
inline constexpr int kConvolutionBits = 22;

// The consecutive source pixels that make one target pixel. An interpolation may reach one pixel
// beyond the source, which stands for the pixel at the edge.
struct Taps {
  std::int64_t first = 0;
  std::vector<std::int32_t> weights;

  [[nodiscard]] std::int64_t end() const {
    return first + static_cast<std::int64_t>(weights.size());
  }
};

// OpenCV treats the edges of the upright image's two directions differently.
enum class Direction { horizontal, vertical };

// Returns the taps of each wanted pixel. Neither `first` nor `end()` ever decreases.
std::vector<Taps> taps_of(const Axis& axis, Filter filter, Direction direction);

}  // namespace hyps::image

// The vector code of Winograd's convolution F(4x4, 3x3), for the instruction set that runs.
//
// A tile is 4x4 pixels of the result and needs 6x6 of the map. Both the map's and the weights' 3x3
// are turned into 36 numbers; their products, summed over the channels, turn into the 16 results.
// So 36 multiplications do the work of 144.
#pragma once

#include <cstdint>

#include "common/model/engine/ending.hpp"

namespace hyps::engine::winograd {

inline constexpr std::int64_t kTile = 4;     // results along an axis
inline constexpr std::int64_t kWindow = 6;   // pixels that they need
inline constexpr std::int64_t kPoints = 36;  // numbers that those are turned into

inline constexpr std::int64_t kDepth = 32;  // channels at a time
inline constexpr std::int64_t kMostLanes = 16;

// Pixels of a map: floats from one to the next below and beside it.
template <typename Float>
struct Patch {
  Float* first = nullptr;
  std::int64_t below = 0;
  std::int64_t beside = 0;
};

// What the code works on at a time, so that it fits into a core's cache, and how it lies there.
struct Shape {
  std::int64_t lanes = 0;    // channels are a multiple of
  std::int64_t columns = 0;  // outputs that weights are packed for
  std::int64_t tiles = 0;
  // With fewer in a map the plain sum is faster: it need not turn the weights.
  std::int64_t fewest = 0;

  // Floats from one point's numbers to the next.
  [[nodiscard]] constexpr std::int64_t of_windows() const { return apart(tiles * kDepth); }
  [[nodiscard]] constexpr std::int64_t of_weights() const { return apart(kDepth * columns); }
  [[nodiscard]] constexpr std::int64_t of_products() const { return apart(tiles * columns); }

 private:
  // An odd number of cache lines: all points are written in turn, and those a power of two apart
  // would throw each other out of the cache.
  static constexpr std::int64_t apart(std::int64_t floats) {
    constexpr std::int64_t kLine = 16;
    return ((floats + kLine - 1) / kLine | 1) * kLine;
  }
};

struct Kernels {
  Shape shape;
  // `channels` of the pixels of a tile's window to windows[point][tile][channel].
  void (*take_map)(const Patch<const float>& window, std::int64_t channels, float* to) = nullptr;
  // [channel][9][column] to weights[point][channel][column].
  void (*take_weights)(const float* weights, std::int64_t channels, float* to) = nullptr;
  // For one point: products[tile][column] = or += windows[tile][channel] x
  // weights[channel][column].
  void (*multiply)(const float* windows, const float* weights, std::int64_t channels,
                   std::int64_t tiles, bool adds, float* products) = nullptr;
  // `lanes` outputs of a tile. `added` may be no pixels.
  void (*give_results)(const float* products, const float* bias, const Patch<const float>& added,
                       const Ending& ending, const Patch<float>& results) = nullptr;
};

const Kernels& kernels();

}  // namespace hyps::engine::winograd

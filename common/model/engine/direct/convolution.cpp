#include "common/model/engine/direct/convolution.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "common/model/engine/executor/pieces.hpp"
#include "common/model/engine/vectors.hpp"

namespace hyps::engine::direct {
namespace {

// Six pixels by two blocks of sums fill twelve of the sixteen registers. AVX-512 has twice
// as many, and takes four blocks.
constexpr int kTilePixels = 6;
// The inputs of a run stay in the cache while it computes one pair of blocks after another.
constexpr int kRunTiles = 9;
constexpr std::int64_t kRunPixels = kRunTiles * kTilePixels;
// The weights of one tile and slice take half of the L1 cache.
constexpr std::int64_t kSliceBlocks = 32;
constexpr std::int64_t kWideSliceBlocks = 4;
constexpr std::int64_t kLine = 16;  // Floats in a cache line.

// Where the pixels of a tile read one tap. Pixels in the padding read kZeros and do not advance.
struct Reads {
  std::array<const float*, kTilePixels> first;
  std::array<std::int64_t, kTilePixels> next_block;
  std::int64_t blocks;
};
alignas(64) constexpr std::array<float, kLine> kZeros{};

struct Tile {
  std::span<const Reads> taps;
  const float* weights;
  const float* bias;  // Null if the sums continue from y.
  float* y;
  const Ending* ending;   // Null if nothing is applied to these sums.
  std::int64_t prefetch;  // The distance to the weights that this tile prefetches.
};

// Left to itself, GCC reorders the products and then spills sums to the stack.
template <typename V>
HYPS_INLINE void multiply_add(V& sum, V a, V b) {
#if defined(__x86_64__) && !defined(__clang__)
  asm volatile("vfmadd231ps %2, %1, %0" : "+v"(sum) : "v"(a), "v"(b));
#else
  sum += a * b;
#endif
}

template <int kBlock, int pixels, int blocks>
HYPS_INLINE void multiply(const Tile& tile, const MapView& y) {
  using V = VectorOf<kBlock>;
  const auto result = [&](int p, int b) { return tile.y + p * y.next_pixel + b * y.next_block; };
  V sums[pixels][blocks];
#pragma GCC unroll 6
  for (int p = 0; p < pixels; ++p) {
#pragma GCC unroll 4
    for (int b = 0; b < blocks; ++b) {
      sums[p][b] = load<kBlock>(tile.bias != nullptr ? tile.bias + b * kBlock : result(p, b));
    }
  }
  const float* weights = tile.weights;
  for (const Reads& reads : tile.taps) {
    const float* x[pixels];
#pragma GCC unroll 6
    for (int p = 0; p < pixels; ++p) x[p] = reads.first[p];
    for (std::int64_t left = reads.blocks; left > 0; --left) {
      for (int line = 0; line < blocks * kBlock * kBlock; line += 8 * kLine)
        __builtin_prefetch(weights + tile.prefetch + line, 0, 2);
#pragma GCC unroll 8
      for (int k = 0; k < kBlock; ++k) {
        V w[blocks];
#pragma GCC unroll 4
        for (int b = 0; b < blocks; ++b) w[b] = load<kBlock>(weights + (k * blocks + b) * kBlock);
#pragma GCC unroll 6
        for (int p = 0; p < pixels; ++p) {
          const V input = x[p][k] - V{};  // This copies the value to every lane.
#pragma GCC unroll 4
          for (int b = 0; b < blocks; ++b) multiply_add(sums[p][b], input, w[b]);
        }
      }
      weights += kBlock * blocks * kBlock;
#pragma GCC unroll 6
      for (int p = 0; p < pixels; ++p) x[p] += reads.next_block[p];
    }
  }
#pragma GCC unroll 6
  for (int p = 0; p < pixels; ++p) {
    if (tile.ending != nullptr) finish<kBlock>(sums[p], *tile.ending);
#pragma GCC unroll 4
    for (int b = 0; b < blocks; ++b) store<kBlock>(result(p, b), sums[p][b]);
  }
}

// The input position that one tap reads for consecutive output pixels.
class TapCursor {
 public:
  TapCursor(const Form& form, std::int64_t tap, std::int64_t pixel)
      : map_(form.x),
        down_(form.window.strides[0]),
        right_(form.window.strides[1]),
        left_(tap % form.window.kernel[1] * form.window.dilations[1] - form.window.pads_begin[1]),
        end_(left_ + form.y.width * right_),
        row_(tap / form.window.kernel[1] * form.window.dilations[0] - form.window.pads_begin[0] +
             pixel / form.y.width * down_),
        column_(left_ + pixel % form.y.width * right_) {}

  void take(const float* plane, std::int64_t pixels, Reads& reads) {
    if (is_inside() && column_ + kTilePixels * right_ < std::min(map_.width, end_)) {
      const float* first = plane + offset();
#pragma GCC unroll 6
      for (std::size_t p = 0; p < kTilePixels; ++p, first += right_ * map_.next_pixel) {
        reads.first[p] = first;
        reads.next_block[p] = map_.next_block;
      }
      column_ += pixels * right_;
      return;
    }
    for (std::size_t p = 0; p < static_cast<std::size_t>(pixels); ++p) {
      reads.first[p] = is_inside() ? plane + offset() : kZeros.data();
      reads.next_block[p] = is_inside() ? map_.next_block : 0;
      column_ += right_;
      if (column_ < end_) continue;
      column_ = left_;
      row_ += down_;
    }
  }

 private:
  [[nodiscard]] bool is_inside() const {
    return row_ >= 0 && row_ < map_.height && column_ >= 0 && column_ < map_.width;
  }
  [[nodiscard]] std::int64_t offset() const {
    return (row_ * map_.width + column_) * map_.next_pixel;
  }

  const MapView map_;
  const std::int64_t down_;
  const std::int64_t right_;
  const std::int64_t left_;
  const std::int64_t end_;
  std::int64_t row_;
  std::int64_t column_;
};

// The tiles of a run, and what they read in one slice of the depth.
class Run {
 public:
  // Five pixels still keep the multipliers busy, so several tiles share a remainder.
  explicit Run(cnn::Range pixels) {  // NOLINT(*-member-init): locate() fills what is read.
    while (pixels.size() > 0) {
      const std::int64_t size = pixels.size() % kTilePixels == 0 ? kTilePixels : kTilePixels - 1;
      const std::int64_t end = std::min(pixels.begin + size, pixels.end);
      pixels_[tiles_++] = {std::exchange(pixels.begin, end), end};
    }
  }

  void locate(const Form& form, const float* x, cnn::Range slice) {
    const std::int64_t blocks = form.x.blocks;
    taps_ = 0;
    for (std::int64_t k = slice.begin; k < slice.end; ++taps_) {
      const std::int64_t count = std::min(slice.end - k, blocks - k % blocks);
      const float* plane = x + k % blocks * form.x.next_block;
      TapCursor cursor(form, k / blocks, pixels_[0].begin);
      for (std::size_t tile = 0; tile < tiles_; ++tile) {
        cursor.take(plane, pixels_[tile].size(), reads_[tile][taps_]);
        reads_[tile][taps_].blocks = count;
      }
      k += count;
    }
  }

  [[nodiscard]] std::size_t tiles() const { return tiles_; }
  [[nodiscard]] cnn::Range pixels(std::size_t tile) const { return pixels_[tile]; }
  [[nodiscard]] std::span<const Reads> taps(std::size_t tile) const {
    return std::span(reads_[tile]).first(taps_);
  }

 private:
  std::size_t tiles_ = 0;
  std::size_t taps_ = 0;
  std::array<cnn::Range, kRunTiles> pixels_;
  std::array<std::array<Reads, kSliceBlocks>, kRunTiles> reads_;
};

// `tile` describes the run's first tile, except for its taps.
template <int kBlock, int blocks>
HYPS_INLINE void multiply_run(const Run& run, Tile tile, const MapView y) {
  for (std::size_t i = 0; i < run.tiles(); ++i) {
    const std::int64_t pixels = run.pixels(i).size();
    tile.taps = run.taps(i);
    if (pixels == 6) multiply<kBlock, 6, blocks>(tile, y);
    if (pixels == 5) multiply<kBlock, 5, blocks>(tile, y);
    if (pixels == 4) multiply<kBlock, 4, blocks>(tile, y);
    if (pixels == 3) multiply<kBlock, 3, blocks>(tile, y);
    if (pixels == 2) multiply<kBlock, 2, blocks>(tile, y);
    if (pixels == 1) multiply<kBlock, 1, blocks>(tile, y);
    tile.y += pixels * y.next_pixel;
    tile.prefetch += kLine;  // Each tile prefetches a different part of the weights that follow.
  }
}

[[gnu::flatten]] HYPS_AVX2 void multiply_avx2(std::int64_t blocks, const Run& run, const Tile& tile,
                                              const MapView& y) {
  if (blocks == 1) multiply_run<8, 1>(run, tile, y);
  if (blocks == 2) multiply_run<8, 2>(run, tile, y);
}

#if defined(__x86_64__)
[[gnu::flatten, gnu::target("avx512f,fma")]] void multiply_avx512(const Run& run, const Tile& tile,
                                                                  const MapView& y) {
  multiply_run<16, 4>(run, tile, y);
}
#endif

// With AVX-512, the emitter chooses only layers whose tiles all have four blocks.
void multiply_blocks(std::int64_t blocks, const Run& run, const Tile& tile, const MapView& y) {
#if defined(__x86_64__)
  if (blocks == 4) return multiply_avx512(run, tile, y);
#endif
  multiply_avx2(blocks, run, tile, y);
}

}  // namespace

bool Convolution::is_preferred() { return widest_vector() == 8; }

Convolution::Convolution(Form form)
    : form_(std::move(form)),
      block_(widest_vector()),
      tile_blocks_(block_ / 4),
      taps_(form_.window.kernel[0] * form_.window.kernel[1]),
      depth_(taps_ * form_.x.blocks) {
  const std::int64_t slice = block_ == 8 ? kSliceBlocks : kWideSliceBlocks;
  slices_ = ranges_of(depth_, 1, (depth_ + slice - 1) / slice);
  const std::int64_t pixels = form_.y.height * form_.y.width;
  runs_ = ranges_of(pixels, kTilePixels, (pixels + kRunPixels - 1) / kRunPixels);
  // Small maps are also divided by outputs, so that threads can share them.
  constexpr std::int64_t kFewestGroupBlocks = 4;
  const auto pieces = piece_count(2 * static_cast<double>(pixels * packed_floats()));
  const auto groups = std::min(pieces / std::ssize(runs_), form_.y.blocks / kFewestGroupBlocks);
  groups_ = ranges_of(form_.y.blocks, tile_blocks_, std::max<std::int64_t>(groups, 1));
}

// The order is [slice][tile of outputs][depth][output].
std::vector<float> Convolution::packed(std::span<const float> weights, std::int64_t outputs) const {
  const std::int64_t inputs = std::ssize(weights) / outputs / taps_;
  const std::int64_t padded_inputs = form_.x.blocks * block_;
  const std::int64_t padded_outputs = form_.y.blocks * block_;
  std::vector<float> result;
  result.reserve(static_cast<std::size_t>(packed_floats()));
  for (const cnn::Range& slice : slices_) {
    for (std::int64_t first = 0; first < padded_outputs; first += tile_blocks_ * block_) {
      const std::int64_t last = std::min(first + tile_blocks_ * block_, padded_outputs);
      for (std::int64_t k = slice.begin * block_; k < slice.end * block_; ++k) {
        const std::int64_t input = k % padded_inputs;
        const std::int64_t tap = k / padded_inputs;
        for (std::int64_t output = first; output < last; ++output) {
          const auto index = static_cast<std::size_t>((output * inputs + input) * taps_ + tap);
          result.push_back(input < inputs && output < outputs ? weights[index] : 0);
        }
      }
    }
  }
  return result;
}

void Convolution::run(const ConvMemory& memory, const Finish& finish, Pool& pool) const {
  // Consecutive runs stay on one thread, so that the processor can prefetch their pixels.
  constexpr std::int64_t kMostPieces = 32;
  const std::int64_t count = form_.x.images * std::ssize(runs_) * std::ssize(groups_);
  const std::int64_t pieces = std::min(count, kMostPieces);
  pool.run(static_cast<int>(pieces), [&](int piece, int /*lane*/) {
    for (std::int64_t i = count * piece / pieces; i < count * (piece + 1) / pieces; ++i) {
      const auto run = static_cast<std::size_t>(i) / groups_.size() % runs_.size();
      const auto group = static_cast<std::size_t>(i) % groups_.size();
      compute(memory, i / std::ssize(runs_) / std::ssize(groups_), runs_[run], groups_[group],
              finish);
    }
  });
}

void Convolution::compute(const ConvMemory& memory, std::int64_t image, cnn::Range pixels,
                          cnn::Range blocks, const Finish& finish) const {
  const MapView& y = form_.y;
  Run run(pixels);
  for (const cnn::Range& slice : slices_) {
    run.locate(form_, memory.x + image * form_.x.next_image, slice);
    for (std::int64_t block = blocks.begin; block < blocks.end; block += tile_blocks_) {
      const std::int64_t count = std::min<std::int64_t>(tile_blocks_, blocks.end - block);
      const bool is_last = slice.end == depth_;
      const std::int64_t offset =
          image * y.next_image + block * y.next_block + pixels.begin * y.next_pixel;
      const Tile first{.taps = {},
                       .weights = memory.weights +
                                  (slice.begin * y.blocks + block * slice.size()) * block_ * block_,
                       .bias = slice.begin == 0 ? memory.bias + block * block_ : nullptr,
                       .y = memory.y + offset,
                       .ending = is_last && form_.ending ? &*form_.ending : nullptr,
                       .prefetch = slice.size() * count * block_ * block_};
      multiply_blocks(count, run, first, y);
      if (!is_last || !finish) continue;
      finish(y.next_pixel == block_ ? Region{offset, count, pixels.size() * block_, y.next_block}
                                    : Region{offset, pixels.size(), count * block_, y.next_pixel});
    }
  }
}

}  // namespace hyps::engine::direct

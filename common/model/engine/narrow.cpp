#include "common/model/engine/narrow.hpp"

#include <algorithm>

#include "common/model/engine/vectors.hpp"

namespace hyps::engine {
namespace {

using Form = NarrowConvolution;
constexpr int kLanes = Form::kBlock;
// Vectors that fit into registers beside what is multiplied.
constexpr int kSums = kLanes == 4 ? 24 : 12;
using V = VectorOf<kLanes>;

// Blocks of outputs at a time: 16 outputs, or the last three blocks.
std::int64_t blocks_from(std::int64_t block, std::int64_t blocks) {
  return blocks - block == 3 ? 3 : std::min<std::int64_t>(blocks - block, 16 / kLanes);
}

template <int pixels, int blocks>
HYPS_INLINE void compute_tile(const Form& form, const ConvMemory& memory) {
  V sums[pixels][blocks];
  const float* from[pixels];
#pragma GCC unroll 12
  for (int p = 0; p < pixels; ++p) {
    from[p] = memory.x + p * form.step;
#pragma GCC unroll 4
    for (int b = 0; b < blocks; ++b) sums[p][b] = load<kLanes>(memory.bias + b * kLanes);
  }
  const float* weights = memory.weights;
  for (const std::int64_t read : form.reads) {
    V w[blocks];
#pragma GCC unroll 4
    for (int b = 0; b < blocks; ++b) w[b] = load<kLanes>(weights + b * kLanes);
    weights += blocks * kLanes;
#pragma GCC unroll 12
    for (int p = 0; p < pixels; ++p) {
      const float value = from[p][read];
#pragma GCC unroll 4
      for (int b = 0; b < blocks; ++b) sums[p][b] += value * w[b];
    }
  }
#pragma GCC unroll 12
  for (int p = 0; p < pixels; ++p) {
    if (memory.residual != nullptr) {
#pragma GCC unroll 4
      for (int b = 0; b < blocks; ++b) {
        sums[p][b] += load<kLanes>(memory.residual + p * form.y.next_pixel + b * form.y.next_block);
      }
    }
    finish<kLanes>(sums[p], form.ending);
#pragma GCC unroll 4
    for (int b = 0; b < blocks; ++b) {
      store<kLanes>(memory.y + p * form.y.next_pixel + b * form.y.next_block, sums[p][b]);
    }
  }
}

// As many pixels as there are, at most `most`.
template <int blocks, int most = kSums / blocks>
HYPS_AVX2 void compute(std::int64_t pixels, const Form& form, const ConvMemory& memory) {
  if constexpr (most > 1) {
    if (pixels < most) return compute<blocks, most - 1>(pixels, form, memory);
  }
  compute_tile<most, blocks>(form, memory);
}

template <int blocks>
void compute_all(std::int64_t pixels, const Form& form, const ConvMemory& memory) {
  constexpr int kMost = std::min(kSums / blocks, 6);
  const auto parts = (pixels + kMost - 1) / kMost;  // as equal as they get
  for (std::int64_t part = 0, first = 0; part < parts; ++part) {
    const auto end = pixels * (part + 1) / parts;
    auto at_first = memory;
    at_first.x += first * form.step;
    at_first.y += first * form.y.next_pixel;
    if (memory.residual != nullptr) at_first.residual += first * form.y.next_pixel;
    compute<blocks, kMost>(end - first, form, at_first);
    first = end;
  }
}

}  // namespace

bool NarrowConvolution::is_possible() { return widest_vector() == kLanes; }

std::vector<float> NarrowConvolution::packed(std::span<const float> weights) const {
  std::vector<float> packed;
  packed.reserve(weights.size());
  for (std::int64_t block = 0; block < y.blocks;) {
    const auto end = block + blocks_from(block, y.blocks);
    for (std::size_t read = 0; read < reads.size(); ++read) {
      for (auto output = block * kBlock; output < end * kBlock; ++output) {
        packed.push_back(weights[static_cast<std::size_t>(output) * reads.size() + read]);
      }
    }
    block = end;
  }
  return packed;
}

void NarrowConvolution::run(const ConvMemory& memory, std::int64_t pixels) const {
  for (std::int64_t block = 0; block < y.blocks;) {
    const auto count = blocks_from(block, y.blocks);
    auto some = memory;
    some.weights += block * kBlock * static_cast<std::int64_t>(reads.size());
    some.bias += block * kBlock;
    some.y += block * y.next_block;
    if (memory.residual != nullptr) some.residual += block * y.next_block;
    if (count == 1) compute_all<1>(pixels, *this, some);
    if (count == 2) compute_all<2>(pixels, *this, some);
    if (count == 3) compute_all<3>(pixels, *this, some);
    if constexpr (kLanes == 4) {
      if (count == 4) compute_all<4>(pixels, *this, some);
    }
    block += count;
  }
}

}  // namespace hyps::engine

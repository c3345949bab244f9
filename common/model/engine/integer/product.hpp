// Layers with int8 weights as matrix products. A piece lays out a band of windows, multiplies it by
// one panel of the weights after another, and finishes the sums while they are in the cache.
#pragma once

#include <functional>
#include <span>
#include <vector>

#include "common/model/engine/integer/windows.hpp"

namespace hyps::engine {

// What multiplies a dynamic layer. Integer convolutions use XNNPACK in place of `floats`.
enum class Int8Library { onednn, xnnpack, floats };
Int8Library int8_library(bool prefers_xnnpack);

// Whether oneDNN's sums are exact on this processor. It adds a constant that holds the answer.
bool is_exact_in_onednn(Builder& builder, const cnn::Tensor& weights);

// The sums of one patch of the result, without gaps.
struct PatchSums {
  static constexpr std::int64_t kMaxChannels = 256;

  const std::int32_t* products = nullptr;
  const std::int32_t* weights = nullptr;  // One for each channel.
  const RowScale* scales = nullptr;       // One for each pixel.
};
using FinishPatch = std::function<void(const Addresses&, const MapPatch&, const PatchSums&)>;

// `weights` are [M,C] or [M,C,kH,kW], and `buffers` those that `finish` uses. REQUIRES: the
// library is not xnnpack, and the windows are unsigned.
void add_product(Builder& builder, Int8Library library, const Windows& windows,
                 const cnn::Tensor& weights, const FinishPatch& finish,
                 const std::vector<BufferId>& buffers);

// Ranges of output channels that each get a step, so that a large layer can stream.
std::vector<cnn::Range> step_ranges(const cnn::Tensor& weights);
// A constant with these output channels in the order [output][tap][input], for XNNPACK.
BufferId pack_int8(Builder& builder, const cnn::Tensor& weights, const cnn::Range& outputs);

}  // namespace hyps::engine

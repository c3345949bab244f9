// Rounds the weights of one output channel to int8.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <vector>

namespace hyps::cnn {

// `filter` and `levels` are in the order [input][tap]. Returns the step between two levels.
//
// - The rounding errors of each input's taps nearly cancel, because adjacent pixels are similar.
// - With `limits_pairs`, the sum of each pair of levels in the order [tap][input] is at most 128,
//   so that processors without dot-product instructions can add two products in 16 bits.
float round_filter(std::span<const float> filter, std::size_t taps, bool limits_pairs,
                   std::span<std::int8_t> levels);

// The mean of each input channel of a convolution, by the node's name.
using InputMeans = std::map<std::string, std::vector<float>>;

// What the rounding takes from the channel's mean result, and its bias should therefore add. Some
// trained networks have input channels that are large and nearly constant.
float lost_by_rounding(std::span<const float> filter, std::span<const std::int8_t> levels,
                       float step, std::span<const float> input_means);

}  // namespace hyps::cnn

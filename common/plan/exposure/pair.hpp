// What a guess needs of a picture and of the feature map that was made from it.
#pragma once

#include <vector>

#include "common/model/cnn/tensor.hpp"

namespace hyps::exposure {

inline constexpr int kSide = 32;  // the picture is guessed on a grid of so many squares a side

// A megabyte at most.
struct Pair {
  std::vector<float> light;  // the picture's, on that grid
  std::vector<float> map;    // a row for each square of a grid, as coarse as the map
  int side = 1;              // of the map's grid
};
// REQUIRES: float32; a picture of four extents, as the network is given it, with its channels last
// where that is said; a map of the rank 2 or more.
Pair pair_of(const cnn::Tensor& picture, bool channels_last, const cnn::Tensor& map);

}  // namespace hyps::exposure

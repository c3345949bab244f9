// Chooses the input shape for each image, within a limit on the number of shapes in use. It is
// pure.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "common/model/cnn/tensor.hpp"

namespace hyps::worker {

class InputShapes {
 public:
  // A shape gives up its place when this many images in a row have needed others.
  static constexpr std::uint64_t kPatience = 1000;

  // REQUIRES: `largest` is [N,C,H,W], and the other two are positive.
  InputShapes(cnn::Shape largest, std::int64_t stride, std::size_t limit)
      : largest_(std::move(largest)), stride_(stride), limit_(limit) {}

  // The smallest shape in which the image has the same scale as in the largest one.
  [[nodiscard]] cnn::Shape smallest_for(int width, int height) const;
  // That shape, unless the limit is reached. Then it is a larger one.
  cnn::Shape choose(int width, int height);
  // All that can be chosen besides the largest.
  [[nodiscard]] std::vector<cnn::Shape> smaller_ones() const;

 private:
  [[nodiscard]] std::int64_t side_for(std::int64_t pixels, std::size_t axis) const;

  cnn::Shape largest_;
  std::int64_t stride_;
  std::size_t limit_;
  std::uint64_t images_ = 0;
  std::map<cnn::Shape, std::uint64_t> in_use_;  // With the last image that needed exactly this one.
};

}  // namespace hyps::worker

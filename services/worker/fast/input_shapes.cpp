#include "services/worker/fast/input_shapes.hpp"

#include <algorithm>

namespace hyps::worker {
namespace {

constexpr std::size_t kRows = 2;
constexpr std::size_t kColumns = 3;

}  // namespace

// A head that selects its best boxes needs enough cells, so a side keeps a quarter of its length.
std::int64_t InputShapes::side_for(std::int64_t pixels, std::size_t axis) const {
  const std::int64_t needed = std::max({pixels, largest_[axis] / 4, 2 * stride_});
  return std::min((needed + stride_ - 1) / stride_ * stride_, largest_[axis]);
}

cnn::Shape InputShapes::smallest_for(int width, int height) const {
  cnn::Shape shape = largest_;
  if (width < 1 || height < 1) return shape;
  if (width * largest_[kRows] >= height * largest_[kColumns]) {
    shape[kRows] = side_for((height * largest_[kColumns] + width / 2) / width, kRows);
  } else {
    shape[kColumns] = side_for((width * largest_[kRows] + height / 2) / height, kColumns);
  }
  return shape;
}

cnn::Shape InputShapes::choose(int width, int height) {
  ++images_;
  cnn::Shape shape = smallest_for(width, height);
  if (!in_use_.contains(shape) && in_use_.size() >= limit_) {
    const auto oldest =
        std::ranges::min_element(in_use_, {}, [](const auto& one) { return one.second; });
    if (images_ - oldest->second < kPatience) {
      for (const auto& [other, last_image] : in_use_) {  // The smaller ones come first.
        if (other[kRows] >= shape[kRows] && other[kColumns] >= shape[kColumns]) return other;
      }
      shape = largest_;  // It holds all further images too.
    }
    in_use_.erase(oldest);
  }
  in_use_[shape] = images_;
  return shape;
}

std::vector<cnn::Shape> InputShapes::smaller_ones() const {
  std::vector<cnn::Shape> shapes;
  for (const std::size_t axis : {kRows, kColumns}) {
    for (std::int64_t side = side_for(1, axis); side < largest_[axis]; side += stride_) {
      shapes.emplace_back(largest_)[axis] = side;
    }
  }
  return shapes;
}

}  // namespace hyps::worker

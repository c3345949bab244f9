// The geometry of boxes, and one-to-one matching.
#pragma once

#include <algorithm>
#include <cstddef>
#include <functional>
#include <optional>
#include <vector>

#include "common/vision/image/region.hpp"

namespace hyps::regions {

struct Box {
  double x1 = 0;
  double y1 = 0;
  double x2 = 0;
  double y2 = 0;

  [[nodiscard]] double width() const { return std::max(0.0, x2 - x1); }
  [[nodiscard]] double height() const { return std::max(0.0, y2 - y1); }
  [[nodiscard]] double area() const { return width() * height(); }
};

Box box_of(const image::Rect& rect);
Box intersection(const Box& a, const Box& b);
Box enclosing(const Box& a, const Box& b);
double iou(const Box& a, const Box& b);

// Pairs each of `count` items with at most one of `partners`, in the order of falling affinity,
// which must be positive. Returns each item's partner.
std::vector<std::optional<std::size_t>> match(
    std::size_t count, std::size_t partners,
    const std::function<double(std::size_t item, std::size_t partner)>& affinity);

}  // namespace hyps::regions

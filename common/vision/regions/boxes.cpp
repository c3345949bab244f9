#include "common/vision/regions/boxes.hpp"

#include <tuple>

namespace hyps::regions {

Box box_of(const image::Rect& rect) {
  const double x = rect.x;
  const double y = rect.y;
  return {x, y, x + rect.width, y + rect.height};
}

Box intersection(const Box& a, const Box& b) {
  return {std::max(a.x1, b.x1), std::max(a.y1, b.y1), std::min(a.x2, b.x2), std::min(a.y2, b.y2)};
}

Box enclosing(const Box& a, const Box& b) {
  return {std::min(a.x1, b.x1), std::min(a.y1, b.y1), std::max(a.x2, b.x2), std::max(a.y2, b.y2)};
}

double iou(const Box& a, const Box& b) {
  const double shared = intersection(a, b).area();
  return shared > 0 ? shared / (a.area() + b.area() - shared) : 0;
}

std::vector<std::optional<std::size_t>> match(
    std::size_t count, std::size_t partners,
    const std::function<double(std::size_t, std::size_t)>& affinity) {
  std::vector<std::tuple<double, std::size_t, std::size_t>> pairs;
  for (std::size_t item = 0; item < count; ++item) {
    for (std::size_t partner = 0; partner < partners; ++partner) {
      const double value = affinity(item, partner);
      if (value > 0) pairs.emplace_back(-value, item, partner);
    }
  }
  std::sort(pairs.begin(), pairs.end());
  std::vector<std::optional<std::size_t>> matches(count);
  std::vector<bool> taken(partners);
  for (const auto& [order, item, partner] : pairs) {
    if (matches[item] || taken[partner]) continue;
    matches[item] = partner;
    taken[partner] = true;
  }
  return matches;
}

}  // namespace hyps::regions

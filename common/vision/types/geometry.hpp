// Points and boxes in an image, with y pointing down.
#pragma once

#include <algorithm>
#include <cmath>
#include <compare>
#include <vector>

namespace hyps {

struct Point {
  double x = 0;
  double y = 0;
  auto operator<=>(const Point&) const = default;
};

struct Box {
  double x1 = 0;
  double y1 = 0;
  double x2 = 0;
  double y2 = 0;
  bool operator==(const Box&) const = default;

  [[nodiscard]] double width() const { return std::max(0.0, x2 - x1); }
  [[nodiscard]] double height() const { return std::max(0.0, y2 - y1); }
  [[nodiscard]] double area() const { return width() * height(); }
  // The side of a square with the same area.
  [[nodiscard]] double size() const { return std::sqrt(area()); }
  [[nodiscard]] Point centre() const { return {(x1 + x2) / 2, (y1 + y2) / 2}; }
  // Without its border.
  [[nodiscard]] bool contains(Point p) const {
    return p.x > x1 && p.x < x2 && p.y > y1 && p.y < y2;
  }
  [[nodiscard]] Box operator*(Point p) const { return {x1 * p.x, y1 * p.y, x2 * p.x, y2 * p.y}; }
  [[nodiscard]] Box operator/(Point p) const { return {x1 / p.x, y1 / p.y, x2 / p.x, y2 / p.y}; }
};

inline Box box_around(Point centre, double width, double height) {
  return {centre.x - width / 2, centre.y - height / 2, centre.x + width / 2, centre.y + height / 2};
}
inline Box intersection(const Box& a, const Box& b) {
  return {std::max(a.x1, b.x1), std::max(a.y1, b.y1), std::min(a.x2, b.x2), std::min(a.y2, b.y2)};
}
inline Box enclosing(const Box& a, const Box& b) {
  return {std::min(a.x1, b.x1), std::min(a.y1, b.y1), std::max(a.x2, b.x2), std::max(a.y2, b.y2)};
}
inline double iou(const Box& a, const Box& b) {
  const double shared = intersection(a, b).area();
  return shared > 0 ? shared / (a.area() + b.area() - shared) : 0;
}
// Whether the boxes share more than half of the smaller one.
inline bool are_nested(const Box& a, const Box& b) {
  return intersection(a, b).area() > std::min(a.area(), b.area()) / 2;
}

using Areas = std::vector<Box>;
inline bool overlaps(const Areas& areas, const Box& box) {
  return std::ranges::any_of(areas, [&](const Box& a) { return intersection(a, box).area() > 0; });
}

}  // namespace hyps

#include "common/vision/tracking/polygon.hpp"

#include <utility>

namespace hyps::tracking {

bool encloses(const Polygon& polygon, const Point& point) {
  bool is_inside = false;
  Point a = polygon.back();
  for (const Point& b : polygon) {
    const bool spans = (a.y > point.y) != (b.y > point.y);
    if (spans && point.x < a.x + (b.x - a.x) * (point.y - a.y) / (b.y - a.y)) {
      is_inside = !is_inside;
    }
    a = b;
  }
  return is_inside;
}

double distance_to_border(const Polygon& polygon, const Point& point) {
  double nearest = HUGE_VAL;
  Point a = polygon.back();
  for (const Point& b : polygon) {
    const Point edge{b.x - a.x, b.y - a.y};
    const Point offset{point.x - a.x, point.y - a.y};
    const double squared = edge.x * edge.x + edge.y * edge.y;
    const double along =
        squared > 0 ? std::clamp((offset.x * edge.x + offset.y * edge.y) / squared, 0.0, 1.0) : 0;
    nearest = std::min(nearest, std::hypot(offset.x - along * edge.x, offset.y - along * edge.y));
    a = b;
  }
  return nearest;
}

double signed_distance(const Line& line, const Point& point) {
  const auto& [a, b] = line;
  return ((b.x - a.x) * (point.y - a.y) - (b.y - a.y) * (point.x - a.x)) /
         std::hypot(b.x - a.x, b.y - a.y);
}

bool intersect(const Line& a, const Line& b) {
  return signed_distance(a, b[0]) * signed_distance(a, b[1]) <= 0 &&
         signed_distance(b, a[0]) * signed_distance(b, a[1]) <= 0;
}

bool crosses(const Polygon& polygon, const Line& segment) {
  Point previous = polygon.back();
  return std::ranges::any_of(polygon, [&](const Point& point) {
    return intersect({std::exchange(previous, point), point}, segment);
  });
}

}  // namespace hyps::tracking

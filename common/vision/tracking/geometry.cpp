#include "common/vision/tracking/geometry.hpp"

#include <algorithm>

namespace hyps::tracking {

double intersection(const Box& a, const Box& b) {
  const Box shared{std::max(a.x1, b.x1), std::max(a.y1, b.y1), std::min(a.x2, b.x2),
                   std::min(a.y2, b.y2)};
  return shared.width() > 0 && shared.height() > 0 ? shared.area() : 0;
}

double iou(const Box& a, const Box& b) {
  const double shared = intersection(a, b);
  return shared > 0 ? shared / (a.area() + b.area() - shared) : 0;
}

bool encloses(const Polygon& polygon, const Point& point) {
  bool is_inside = false;
  Point a = polygon.back();
  for (const Point& b : polygon) {
    const bool spans = (a[1] > point[1]) != (b[1] > point[1]);
    if (spans && point[0] < a[0] + (b[0] - a[0]) * (point[1] - a[1]) / (b[1] - a[1])) {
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
    const Point edge{b[0] - a[0], b[1] - a[1]};
    const Point offset{point[0] - a[0], point[1] - a[1]};
    const double squared = edge[0] * edge[0] + edge[1] * edge[1];
    const double along =
        squared > 0 ? std::clamp((offset[0] * edge[0] + offset[1] * edge[1]) / squared, 0.0, 1.0)
                    : 0;
    nearest =
        std::min(nearest, std::hypot(offset[0] - along * edge[0], offset[1] - along * edge[1]));
    a = b;
  }
  return nearest;
}

double signed_distance(const Line& line, const Point& point) {
  const auto& [a, b] = line;
  return ((b[0] - a[0]) * (point[1] - a[1]) - (b[1] - a[1]) * (point[0] - a[0])) /
         std::hypot(b[0] - a[0], b[1] - a[1]);
}

}  // namespace hyps::tracking

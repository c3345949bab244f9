// Points, boxes and polygons in an image, with y pointing down.
#pragma once

#include <array>
#include <cmath>
#include <vector>

namespace hyps::tracking {

using Point = std::array<double, 2>;
using Line = std::array<Point, 2>;
using Polygon = std::vector<Point>;

struct Box {
  double x1 = 0;
  double y1 = 0;
  double x2 = 0;
  double y2 = 0;

  [[nodiscard]] double width() const { return x2 - x1; }
  [[nodiscard]] double height() const { return y2 - y1; }
  [[nodiscard]] double area() const { return width() * height(); }
  // The side of a square with the same area.
  [[nodiscard]] double size() const { return std::sqrt(area()); }
  [[nodiscard]] Point centre() const { return {(x1 + x2) / 2, (y1 + y2) / 2}; }
};

double intersection(const Box& a, const Box& b);
double iou(const Box& a, const Box& b);

// By the even-odd rule.
bool encloses(const Polygon& polygon, const Point& point);
double distance_to_border(const Polygon& polygon, const Point& point);
// The distance from the endless line through both points. It is positive on the right-hand side,
// looking from the first point to the second.
double signed_distance(const Line& line, const Point& point);

}  // namespace hyps::tracking

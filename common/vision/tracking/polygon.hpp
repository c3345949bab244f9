// Polygons and lines.
#pragma once

#include <array>

#include "common/vision/types/geometry.hpp"

namespace hyps::tracking {

using Line = std::array<Point, 2>;
using Polygon = std::vector<Point>;

// By the even-odd rule.
bool encloses(const Polygon& polygon, const Point& point);
double distance_to_border(const Polygon& polygon, const Point& point);
// The distance from the endless line through both points. It is positive on the right-hand side,
// looking from the first point to the second.
double signed_distance(const Line& line, const Point& point);

// Whether the segments between their points meet.
bool intersect(const Line& a, const Line& b);
bool crosses(const Polygon& polygon, const Line& segment);

}  // namespace hyps::tracking

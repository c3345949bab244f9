#include "common/vision/tracking/turning.hpp"

#include <cmath>

#include "common/base/text.hpp"

namespace hyps::tracking {
namespace {

// Rounding keeps 1 - 0.9 from becoming 0.09999999999999998.
double from_other_edge(double fraction) { return std::round((1 - fraction) * 1e12) / 1e12; }

void turn_points(auto& points, int quarters) {
  for (Point& point : points) {
    for (int i = 0; i < quarters; ++i) point = {from_other_edge(point.y), point.x};
  }
}

bool is_left_or_up(std::string_view direction) { return direction == "left" || direction == "up"; }

}  // namespace

const char* direction_of(const Line& line, bool ends_on_the_right) {
  const double across = line[1].x - line[0].x;
  const double down = line[1].y - line[0].y;
  if (std::abs(down) > std::abs(across)) return (down > 0) == ends_on_the_right ? "left" : "right";
  return (across > 0) == ends_on_the_right ? "down" : "up";
}

int quarters_between(int from_degrees, int to_degrees) {
  return ((to_degrees / 90 - from_degrees / 90) % 4 + 4) % 4;
}

// Turning does not change on which side of a line a crossing ends.
const char* turned_direction(const Line& line, const std::string& direction, int quarters) {
  Line turned = line;
  turn_points(turned, quarters);
  return direction_of(turned, is_left_or_up(direction_of(line, true)) == is_left_or_up(direction));
}

void turn(Rules& rules, int quarters) {
  for (auto& [name, polygon] : rules.zones) turn_points(polygon, quarters);
  for (auto& [name, polygon] : rules.masks) turn_points(polygon, quarters);
  for (auto& [name, line] : rules.lines) {
    if (rules.directions.contains(name) &&
        !is_left_or_up(turned_direction(line, "left", quarters))) {
      const auto names = split(rules.directions.at(name), ',');
      rules.directions[name] = names.at(1) + "," + names.at(0);
    }
    turn_points(line, quarters);
  }
}

}  // namespace hyps::tracking

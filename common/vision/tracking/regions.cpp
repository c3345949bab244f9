#include "common/vision/tracking/regions.hpp"

#include <algorithm>
#include <cstdlib>

#include "common/base/printable.hpp"
#include "common/base/text.hpp"

namespace hyps::tracking {
namespace {

struct NamedPoints {
  std::string name;
  Polygon points;  // Empty if the text is not NAME=X,Y,…
};

NamedPoints parse_points(const std::string& text) {
  const auto number_or_nan = [](const std::string& word) {
    char* end = nullptr;
    const double value = std::strtod(word.c_str(), &end);
    return word.empty() || *end != '\0' ? std::nan("") : value;
  };
  const auto parts = split(text, '=');
  if (parts.size() != 2) return {};
  const auto numbers = split(parts[1], ',');
  NamedPoints parsed{parts[0], {}};
  for (std::size_t i = 0; numbers.size() % 2 == 0 && i < numbers.size(); i += 2) {
    parsed.points.push_back({number_or_nan(numbers[i]), number_or_nan(numbers[i + 1])});
  }
  return parsed;
}

bool is_in_image(const Point& point) {
  return std::ranges::all_of(point, [](double value) { return value >= 0 && value <= 1; });
}

}  // namespace

Status add_zone(Zones& zones, const std::string& text) {
  const auto [name, points] = parse_points(text);
  if (!points.empty() && zones.emplace(name, points).second) return {};
  return invalid("--zone " + text + ": write NAME=X,Y,X,Y,X,Y, and use each name once");
}

Status add_line(Lines& lines, const std::string& text) {
  const auto [name, points] = parse_points(text);
  if (points.size() == 2 && !name.empty() && printable(name) == name &&
      lines.emplace(name, Line{points[0], points[1]}).second) {
    return {};
  }
  return invalid("--line " + printable(text) + ": write NAME=X,Y,X,Y, and use each name once");
}

Status check(const Zones& zones, const Lines& lines) {
  for (const auto& [name, polygon] : zones) {
    if (polygon.size() < 3 || !std::ranges::all_of(polygon, is_in_image)) {
      return invalid("the zone '" + name +
                     "' needs at least three points, with coordinates from 0 to 1");
    }
  }
  for (const auto& [name, line] : lines) {
    if (line[0] == line[1] || !std::ranges::all_of(line, is_in_image)) {
      return invalid("the line '" + name +
                     "' needs two different points, with coordinates from 0 to 1");
    }
  }
  return {};
}

Point foot_of(const Box& box, double image_width, double image_height) {
  constexpr double kMargin = 1e-6;  // Keeps a clipped box inside a zone that reaches the border.
  return {std::clamp(box.centre()[0] / image_width, +kMargin, 1 - kMargin),
          std::clamp(box.y2 / image_height, +kMargin, 1 - kMargin)};
}

}  // namespace hyps::tracking

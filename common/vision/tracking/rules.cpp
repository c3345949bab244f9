#include "common/vision/tracking/rules.hpp"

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

double number_or_nan(const std::string& word) {
  char* end = nullptr;
  const double value = std::strtod(word.c_str(), &end);
  return word.empty() || *end != '\0' ? std::nan("") : value;
}

NamedPoints parse_points(const std::string& text) {
  const auto parts = split(text, '=');
  if (parts.size() != 2) return {};
  const auto numbers = split(parts[1], ',');
  NamedPoints parsed{parts[0], {}};
  for (std::size_t i = 0; numbers.size() % 2 == 0 && i < numbers.size(); i += 2) {
    parsed.points.push_back({number_or_nan(numbers[i]), number_or_nan(numbers[i + 1])});
  }
  return parsed;
}

bool is_fraction(double value) { return value >= 0 && value <= 1; }
bool is_in_image(const Point& point) { return is_fraction(point.x) && is_fraction(point.y); }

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

Status add_threshold(Rules& rules, const std::string& text) {
  const auto parts = split(text, '=');
  if (parts.size() != 2) return invalid("--threshold " + text + ": write LABEL=SCORE");
  for (const std::string& label : names_in(lower_case(parts[0]))) {
    rules.thresholds[label] = number_or_nan(parts[1]);
  }
  return {};
}

Status check(const Rules& rules) {
  if (rules.confirm < 1 || rules.confirm > kMaxConfirm) {
    return invalid("--confirm must be from 1 to " + std::to_string(kMaxConfirm));
  }
  for (const auto& [name, polygon] : rules.zones) {
    if (polygon.size() < 3 || !std::ranges::all_of(polygon, is_in_image)) {
      return invalid("the zone '" + name +
                     "' needs at least three points, with coordinates from 0 to 1");
    }
  }
  for (const auto& [name, line] : rules.lines) {
    if (line[0] == line[1] || !std::ranges::all_of(line, is_in_image)) {
      return invalid("the line '" + name +
                     "' needs two different points, with coordinates from 0 to 1");
    }
  }
  for (const auto& [label, score] : rules.thresholds) {
    if (!is_fraction(score)) return invalid("the threshold of '" + label + "' must be from 0 to 1");
  }
  return {};
}

bool reaches_threshold(const Rules& rules, const Detection& found) {
  return std::ranges::all_of(rules.thresholds, [&](const auto& threshold) {
    return found.score >= threshold.second ||
           !names_in(lower_case(found.name())).contains(threshold.first);
  });
}

Point foot_of(const Box& box, Point image) {
  constexpr double kMargin = 1e-6;  // Keeps a clipped box inside a zone that reaches the border.
  return {std::clamp(box.centre().x / image.x, +kMargin, 1 - kMargin),
          std::clamp(box.y2 / image.y, +kMargin, 1 - kMargin)};
}

Areas watched_areas(const Rules& rules) {
  // An object must be followed on both sides of a line.
  if (rules.zones.empty() || !rules.lines.empty()) return {Box{0, 0, 1, 1}};
  constexpr double kMargin = 0.05;  // A box can end a little beyond the pixels that it changes.
  Areas areas;
  for (const auto& [name, polygon] : rules.zones) {
    Box& area = areas.emplace_back(Box{1, 1, 0, 0});
    for (const Point& point : polygon) {
      area = enclosing(area, box_around(point, 2 * kMargin, 2 * kMargin));
    }
  }
  return areas;
}

}  // namespace hyps::tracking

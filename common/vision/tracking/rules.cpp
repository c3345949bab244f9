#include "common/vision/tracking/rules.hpp"

#include <algorithm>
#include <cstdlib>

#include "common/base/printable.hpp"
#include "common/base/text.hpp"
#include "common/vision/types/groups.hpp"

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
  std::string list = parts[1];
  std::ranges::replace_if(
      list, [](char c) { return c == ' ' || c == ';'; }, ',');
  const auto numbers = split(list, ',');
  NamedPoints parsed{parts[0], {}};
  for (std::size_t i = 0; numbers.size() % 2 == 0 && i < numbers.size(); i += 2) {
    parsed.points.push_back({number_or_nan(numbers[i]), number_or_nan(numbers[i + 1])});
  }
  return parsed;
}

bool is_straight(const Polygon& points) {
  constexpr double kMinWidth = 1e-4;
  const Point first = points.front();
  const Line longest{first, *std::ranges::max_element(points, {}, [&](Point point) {
                       return std::hypot(point.x - first.x, point.y - first.y);
                     })};
  return longest[0] == longest[1] || std::ranges::all_of(points, [&](Point point) {
           return std::abs(signed_distance(longest, point)) < kMinWidth;
         });
}

bool is_fraction(double value) { return value >= 0 && value <= 1; }
bool is_in_image(const Point& point) { return is_fraction(point.x) && is_fraction(point.y); }

bool has_shape(const Rules& rules, const std::string& name) {
  return rules.zones.contains(name) || rules.lines.contains(name) || rules.masks.contains(name);
}

Status check_shape_texts(const Rules& rules) {
  constexpr double kMaxStayS = 86'400;
  const auto refusal = [](const char* option, const auto& entry, const char* form) {
    return invalid(printable(option + entry.first + "=" + entry.second + ": write " + form));
  };
  for (const auto& one : rules.applies_to) {
    if (!has_shape(rules, one.first) || names_in(one.second).empty())
      return refusal("--applies-to ", one, "NAME=LABELS, with the name of a zone, line or mask");
  }
  for (const auto& one : rules.min_stays) {
    if (const double seconds = number_or_nan(one.second);
        rules.zones.contains(one.first) && seconds >= 0 && seconds <= kMaxStayS)
      continue;
    return refusal("--min-stay ", one, "ZONE=SECONDS, with the name of a zone and at most a day");
  }
  for (const auto& one : rules.directions) {
    if (!rules.lines.contains(one.first) || split(one.second, ',').size() != 2)
      return refusal("--directions ", one, "LINE=NAME,NAME, with the name of a line");
  }
  return {};
}

}  // namespace

Status add_zone(Zones& zones, const std::string& text, const std::string& option) {
  const auto [name, points] = parse_points(text);
  // check() must not refuse it, because earlier releases have stored such zones.
  if (points.size() >= 3 && std::ranges::all_of(points, is_in_image) && is_straight(points)) {
    return invalid(option + " " + text + ": it has no area, because its points are on one line");
  }
  if (!points.empty() && zones.emplace(name, points).second) return {};
  return invalid(option + " " + text + ": write NAME=X,Y,X,Y,X,Y, and use each name once");
}

Status add_line(Lines& lines, const std::string& text) {
  const auto [name, points] = parse_points(text);
  if (points.size() == 2 && !name.empty() && printable(name) == name &&
      lines.emplace(name, Line{points[0], points[1]}).second) {
    return {};
  }
  return invalid("--line " + printable(text) + ": write NAME=X,Y,X,Y, and use each name once");
}

Status add_threshold(Thresholds& thresholds, const std::string& text) {
  const auto parts = split(text, '=');
  if (parts.size() != 2) return invalid("--threshold " + text + ": write LABEL=SCORE");
  for (const std::string& label : names_in(lower_case(parts[0]))) {
    thresholds[label] = number_or_nan(parts[1]);
  }
  return {};
}

Status set_only(std::set<std::string>& only, const std::string& text) {
  only = names_in(lower_case(text));
  if (!only.empty() && printable(text) == text) return {};
  return invalid("--only " + printable(text) +
                 ": write labels or groups, such as person,vehicle,animal");
}

Status check(const Rules& rules) {
  for (const auto& [kind, polygons] : {std::pair{"zone", &rules.zones}, {"mask", &rules.masks}}) {
    for (const auto& [name, polygon] : *polygons) {
      if (polygon.size() >= 3 && std::ranges::all_of(polygon, is_in_image)) continue;
      return invalid("the " + std::string(kind) + " '" + name +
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
  return check_shape_texts(rules);
}

void forget_removed_shapes(const Rules& before, Rules& rules) {
  std::erase_if(rules.applies_to, [&](auto& one) {
    return has_shape(before, one.first) && !has_shape(rules, one.first);
  });
  std::erase_if(rules.min_stays, [&](auto& one) {
    return before.zones.contains(one.first) && !rules.zones.contains(one.first);
  });
  std::erase_if(rules.directions, [&](auto& one) {
    return before.lines.contains(one.first) && !rules.lines.contains(one.first);
  });
}

Status check_only(const Rules& rules, const std::vector<std::string>& labels,
                  const std::string& option) {
  for (const auto& [shape, names] : rules.applies_to)
    HYPS_CHECK(check_only({.only = names_in(lower_case(names))}, labels, "--applies-to"));
  const auto matches = [&](const std::string& name) {
    if (labels.empty()) return name.find_first_not_of("0123456789") == std::string::npos;
    const Rules one{.only = {name}};
    return std::ranges::any_of(labels,
                               [&](const std::string& label) { return is_wanted(one, label); });
  };
  for (const std::string& name : rules.only) {
    const bool is_group = group_named(name) != Group::none;
    if (is_group ? std::ranges::any_of(rules.only, matches) : matches(name)) continue;
    return invalid("the model has no label for '" + name + "'; " +
                   (labels.empty() ? "deploy it with --labels, or name its classes by number"
                                   : "name its labels, such as '" + printable(labels[0]) +
                                         "', or omit the option"))
        .about(option);
  }
  return {};
}

std::optional<double> threshold_of(const Rules& rules, const Detection& found) {
  std::optional<double> highest;
  for (const auto& [label, score] : rules.thresholds) {
    if (names_in(lower_case(found.name())).contains(label))
      highest = std::max(highest.value_or(0), score);
  }
  if (highest || rules.thresholds.empty()) return highest;
  const auto of_group = rules.thresholds.find(name_of(group_of(found.name())));
  return of_group == rules.thresholds.end() ? highest : of_group->second;
}

bool reaches_threshold(const Rules& rules, const Detection& found) {
  const auto threshold = threshold_of(rules, found);
  return !threshold || found.confidence() >= *threshold;
}

bool is_wanted(const Rules& rules, const std::string& label) {
  if (rules.only.empty()) return true;
  const auto names = names_for(label);
  return std::ranges::any_of(rules.only,
                             [&](const std::string& name) { return names.contains(name); });
}

bool applies(const Rules& rules, const std::string& shape, const std::string& label) {
  const auto found = rules.applies_to.find(shape);
  return found == rules.applies_to.end() ||
         is_chosen_by(names_in(lower_case(found->second)), label);
}

double min_stay_s(const Rules& rules, const std::string& zone) {
  return rules.min_stays.contains(zone) ? number_or_nan(rules.min_stays.at(zone)) : 0;
}

std::string direction_name(const Rules& rules, const std::string& line,
                           const std::string& direction) {
  if (!rules.directions.contains(line)) return direction;
  return split(rules.directions.at(line), ',').at(direction == "left" || direction == "up" ? 0 : 1);
}

bool is_masked(const Rules& rules, Point point, const std::string& label) {
  return std::ranges::any_of(rules.masks, [&](const auto& mask) {
    return encloses(mask.second, point) && applies(rules, mask.first, label);
  });
}

bool stands_in(const Polygon& zone, Point foot) {
  constexpr double kEdge = 0.021;
  return encloses(zone, foot) || encloses(zone, {foot.x, std::min(foot.y, 1 - kEdge)});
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

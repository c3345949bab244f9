// What a user says about a scene. Coordinates are fractions of the image's width and height.
#pragma once

#include "common/base/result.hpp"
#include "common/vision/tracking/polygon.hpp"
#include "common/vision/types/image_result.hpp"

namespace hyps::tracking {

inline constexpr int kDefaultConfirm = 3;
inline constexpr int kMaxConfirm = 100;

using Zones = std::map<std::string, Polygon>;
using Lines = std::map<std::string, Line>;

struct Rules {
  Zones zones = {};
  Lines lines = {};
  std::map<std::string, double> thresholds = {};  // By label, in lower case.
  int confirm = 1;  // The frames needed to confirm an object. It is 1 for cameras before 0.4.0.
  bool operator==(const Rules&) const = default;
};

Status add_zone(Zones& zones, const std::string& text);       // "yard=0,0.5,1,0.5,1,1"
Status add_line(Lines& lines, const std::string& text);       // "gate=0.5,0,0.5,1"
Status add_threshold(Rules& rules, const std::string& text);  // "person=0.6"
Status check(const Rules& rules);

bool reaches_threshold(const Rules& rules, const Detection& found);
// Where an object stands: the middle of its box's lower edge. `box` is in pixels.
Point foot_of(const Box& box, Point image);
// The surroundings of the zones, or the whole image if there are lines or no zones.
Areas watched_areas(const Rules& rules);

}  // namespace hyps::tracking

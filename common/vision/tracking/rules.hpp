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
using Thresholds = std::map<std::string, double>;
using ShapeTexts = std::map<std::string, std::string>;  // By the name of a zone, line or mask.

struct Rules {
  Zones zones = {};
  Lines lines = {};
  Thresholds thresholds = {};  // By label, in lower case.
  int confirm = 1;  // The frames needed to confirm an object. It is 1 for cameras before 0.4.0.
  std::set<std::string> only = {};  // Labels and groups, in lower case. Empty for all.
  Zones masks = {};                 // Objects and motion in these are ignored.
  std::string recheck = {};         // The model that judges each new object, if there is one.
  double recheck_timeout_s = 20;
  ShapeTexts applies_to = {};  // Labels and groups: "car,person".
  ShapeTexts min_stays = {};   // Seconds in a zone.
  ShapeTexts directions = {};  // Names for left or up, and for right or down: "in,out".
  bool operator==(const Rules&) const = default;
};

Status add_zone(Zones& zones, const std::string& text,
                const std::string& option = "--zone");                  // "yard=0,0.5,1,0.5,1,1"
Status add_line(Lines& lines, const std::string& text);                 // "gate=0.5,0,0.5,1"
Status add_threshold(Thresholds& thresholds, const std::string& text);  // "person=0.6"
Status set_only(std::set<std::string>& only, const std::string& text);  // "person,vehicle"
Status check(const Rules& rules);
// Removes what refers to the zones, lines and masks that only `before` has.
void forget_removed_shapes(const Rules& before, Rules& rules);
// Fails if `only` names a label that a model with these lacks, or matches none of them.
Status check_only(const Rules& rules, const std::vector<std::string>& labels,
                  const std::string& option = "--only");

std::optional<double> threshold_of(const Rules& rules, const Detection& found);
bool reaches_threshold(const Rules& rules, const Detection& found);
bool is_wanted(const Rules& rules, const std::string& label);
bool applies(const Rules& rules, const std::string& shape, const std::string& label);
double min_stay_s(const Rules& rules, const std::string& zone);
std::string direction_name(const Rules& rules, const std::string& line,
                           const std::string& direction);
// Without a label, only the masks for all labels count.
bool is_masked(const Rules& rules, Point point, const std::string& label = {});
// Where an object stands: the middle of its box's lower edge. `box` is in pixels.
Point foot_of(const Box& box, Point image);
// A foot at the edge of the image may lie beyond it, and so counts for a zone that comes close.
bool stands_in(const Polygon& zone, Point foot);
// The surroundings of the zones, or the whole image if there are lines or no zones.
Areas watched_areas(const Rules& rules);

}  // namespace hyps::tracking

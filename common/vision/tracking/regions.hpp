// The zones and lines that a user draws on an image, in fractions of its width and height.
#pragma once

#include <map>
#include <string>

#include "common/base/result.hpp"
#include "common/vision/tracking/geometry.hpp"

namespace hyps::tracking {

using Zones = std::map<std::string, Polygon>;
using Lines = std::map<std::string, Line>;

Status add_zone(Zones& zones, const std::string& text);  // "yard=0,0.5,1,0.5,1,1"
Status add_line(Lines& lines, const std::string& text);  // "gate=0.5,0,0.5,1"
Status check(const Zones& zones, const Lines& lines);

// Where an object stands: the middle of its box's lower edge. `box` is in pixels.
Point foot_of(const Box& box, double image_width, double image_height);

}  // namespace hyps::tracking

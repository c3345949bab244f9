// The directions in which a line is crossed, and how shapes turn with the image. Pure.
#pragma once

#include "common/vision/tracking/rules.hpp"

namespace hyps::tracking {

// "left" or "right" for a steep line, and otherwise "up" or "down".
const char* direction_of(const Line& line, bool ends_on_the_right);

// The number of clockwise quarter turns, from 0 to 3, between two rotations in degrees.
int quarters_between(int from_degrees, int to_degrees);

// Every shape keeps its place in the scene, and each name of a direction keeps its meaning.
void turn(Rules& rules, int quarters);

// What a crossing of `line` in this direction is called after the turn.
const char* turned_direction(const Line& line, const std::string& direction, int quarters);

}  // namespace hyps::tracking

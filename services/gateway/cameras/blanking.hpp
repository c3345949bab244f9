// Hides a camera's masks in the pictures that are sent to people or stored. Pure.
#pragma once

#include <vector>

#include "common/base/blob.hpp"
#include "common/vision/tracking/rules.hpp"

namespace hyps::gateway {

using Blanks = std::vector<tracking::Polygon>;

// The masks for all labels. One for some labels covers an area in which others are still reported.
Blanks blanks_of(const tracking::Rules& rules);

// The JPEG with these areas in black. It is empty if that fails.
Blob blanked(const Blob& jpeg, const Blanks& blanks);

}  // namespace hyps::gateway

// The wire format of hints since release 0.4.0: a segment of the frame's JPEG.
#pragma once

#include <string>

#include "common/base/blob.hpp"
#include "common/vision/regions/regions.hpp"

namespace hyps::regions {

// Returns a copy of the JPEG file with the hints. Those that do not fit only cause more work.
std::string with_hints(const std::string& jpeg, const Hints& hints);
// A file without valid hints has empty ones.
Hints hints_of(const Blob& file);

}  // namespace hyps::regions

// From samples to a profile.
#pragma once

#include <string>
#include <vector>

#include "common/base/result.hpp"
#include "common/plan/profile/measuring/samples.hpp"
#include "common/plan/profile/profile.hpp"

namespace hyps::profile {

// Fits each regression to all but a part of the probes, compares it with that part, for each part
// in turn, and keeps the one that misses the least time. Errors: invalid (too few samples).
Result<Profile> fit_profile(const std::string& device, const std::vector<Sample>& samples);

}  // namespace hyps::profile

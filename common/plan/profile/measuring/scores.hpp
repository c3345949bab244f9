// How good predictions are.
#pragma once

#include <span>

#include "common/plan/profile/profile.hpp"

namespace hyps::profile {

// REQUIRES: as many predicted as measured, at least one.
Score score_of(std::span<const double> measured, std::span<const double> predicted);

}  // namespace hyps::profile

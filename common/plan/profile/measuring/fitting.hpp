// Finds the formula that fits samples best. The only place that needs a library for it.
#pragma once

#include <vector>

#include "common/plan/profile/regression.hpp"

namespace hyps::profile {

// REQUIRES: as many targets, all above 0, as rows, which are alike in length; at least one.
// Deterministic.
Regression fit(Method method, const std::vector<std::vector<double>>& rows,
               const std::vector<double>& targets);

}  // namespace hyps::profile

// Boosted trees: each one answers what those before it left (Friedman 2001).
#pragma once

#include <vector>

#include "common/plan/profile/regression.hpp"

namespace hyps::profile {

// REQUIRES: as many targets as rows, at least one. Deterministic.
std::vector<Tree> grow_trees(const std::vector<std::vector<double>>& rows,
                             std::vector<double> targets);

}  // namespace hyps::profile

// A plan as a table or a diagram.
#pragma once

#include <string>
#include <vector>

#include "common/plan/partition/plan.hpp"

namespace hyps::partition {

std::string to_table(const Plan& plan);  // for a terminal
// For a browser: partitions left to right, sizes of weights and feature maps, and who runs what
// (worker_of[i] belongs to partitions[i]; empty: not assigned).
std::string to_svg(const Plan& plan, const std::vector<std::string>& worker_of);

}  // namespace hyps::partition

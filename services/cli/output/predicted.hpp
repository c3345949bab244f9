// What was expected of a job, beside what came of it.
#pragma once

#include <string>
#include <vector>

#include "common/api/replies/replies.hpp"
#include "common/plan/planning/planning.hpp"

namespace hyps::cli {

// A line for each partition that is stored and whose worker is among the devices: how long it was
// to compute it, and how long it did. Empty: there is none.
std::string forecast_text(const reply::Timeline& timeline, const partition::Plan& plan,
                          const std::vector<planning::Device>& devices);

}  // namespace hyps::cli

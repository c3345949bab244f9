// What the planner wants to know of a profiled device.
#pragma once

#include <filesystem>
#include <vector>

#include "common/base/result.hpp"
#include "common/plan/planning/planning.hpp"
#include "common/plan/profile/profile.hpp"

namespace hyps::profile {

// As planning::Device::taken, with nothing else to do. Of what is computed in one go the first node
// has it all. REQUIRES: infer_shapes succeeded.
Result<std::vector<planning::Taken>> taken_by(const cnn::Graph& graph, const Profile& profile);

// Gives each device what its profile says, where the folder has a <worker>.json. Returns what is
// wrong with those that cannot be read: these devices are as if they had none.
std::vector<Error> take_profiles(const std::filesystem::path& folder, const cnn::Graph& graph,
                                 std::vector<planning::Device>& devices);

}  // namespace hyps::profile

// Chooses a model's plan, and decides whether it replaces the running one. It writes no files.
#pragma once

#include <variant>

#include "services/manager/builder.hpp"

namespace hyps::manager {

// `has_picture` says whether postprocessing needs to know how the image was placed in the input.
std::variant<partition::Plan, BuildFailure> choose_plan(const cnn::Graph& graph, bool has_picture,
                                                        const BuildOrder& order);

// Where a running plan's partitions would be on these devices if it were not replaced.
planning::Placement kept_placement(const partition::Plan& plan,
                                   const std::vector<protocol::Route>& routes,
                                   const std::vector<planning::Device>& devices, bool has_copies);

BuildFailure failure(const Error& error);

}  // namespace hyps::manager

// Chooses a model's plan, and decides whether it replaces the running one. It writes no files.
#pragma once

#include <variant>

#include "services/manager/builder.hpp"

namespace hyps::manager {

// `has_picture` says whether postprocessing needs to know how the image was placed in the input.
std::variant<partition::Plan, BuildFailure> choose_plan(const cnn::Graph& graph, bool has_picture,
                                                        const BuildOrder& order);

BuildFailure failure(const Error& error);

}  // namespace hyps::manager

// Admission control: whether there is space for another job (README.md, "Queues").
// Each function returns a message for the user, or an empty string if there is space.
#pragma once

#include <string>

#include "services/hub/state/state.hpp"

namespace hyps::hub {

// Why a job from this source would be refused.
std::string refusal_reason(const State& s, const ModelName& model, const std::string& source,
                           bool is_durable);
// Why the hub as a whole is overloaded: the disk is full, or every model's queue is.
std::string overload_reason(const State& s);
// Reports that the model's queue is full.
std::string queue_problem(const State& s, const ModelName& model);

}  // namespace hyps::hub

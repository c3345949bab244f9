// What people are told of jobs (API.md).
#pragma once

#include <nlohmann/json_fwd.hpp>

#include "services/hub/api/queries.hpp"
#include "services/hub/state/state.hpp"

namespace hyps::hub {

// The newest, as the question has it: of a model, in a state, so many.
nlohmann::json jobs_json(const State& s, const Question& question);
// With its timeline and answer.
std::string job_text(const JobRecord& job, bool input_kept,
                     const std::vector<std::string>& waits_for);

// How many jobs ended in each minute of the last hour, and how long they took.
nlohmann::json hour_json(const State& s);

}  // namespace hyps::hub

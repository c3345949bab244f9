// A user's input becomes a job, or is refused.
#pragma once

#include "services/hub/state/state.hpp"

namespace hyps::hub {

void on_user_input(State& s, const UserInput& input);

// The input of a finished job once more, under another job id. `then` once it is on disk, or
// refused.
void accept_replay(State& s, const UserInput& input, const std::string& detail,
                   const std::function<void(const Status&)>& then);

JobId new_job_id(State& s);  // one that no job has

// Starts a spot check or a recomputation, ahead of all waiting jobs. `on_failure` is called if
// the image cannot be written.
JobId add_internal_job(State& s, JobSummary summary, const Blob& image,
                       std::function<void(const JobId&)> on_failure = {});

}  // namespace hyps::hub

// The life of a job between acceptance and its announced answer.
#pragma once

#include <string>

#include "services/hub/state/state.hpp"

namespace hyps::hub {

Job& add_job(State& s, Job job);
// The job waits from now on. Of two waiting frames of one camera, the older is superseded.
void enqueue(State& s, Job& job);
void supersede(State& s, Job& job, const JobId& by);
// Removes the job without an outcome, and deletes its records.
void forget_job(State& s, Job& job);

// Ends with an explicit failure, or superseded if it says by which job, once that is on disk.
void fail_job(State& s, Job& job, const std::string& message);
// Decides the outcome "done". The caller writes add_closing_records() and calls finish_job() when
// they are on disk. REQUIRES: check_report().
void close_with_answer(State& s, Job& job, const Blob& report);
void add_closing_records(const State& s, const Job& job, store::Batch& batch);
void finish_job(State& s, const JobId& id);

}  // namespace hyps::hub

// What people are told of jobs (API.md).
#pragma once

#include "services/hub/api/queries.hpp"
#include "services/hub/state/state.hpp"

namespace hyps::hub {

reply::Job job_reply(const State& s, const JobSummary& job);
// The newest, as the question has it: of a model, in a state, so many.
std::vector<reply::Job> jobs_reply(const State& s, const Question& question);
// All that the hub still has, of one model or of any, newest first.
std::vector<reply::Job> jobs_in_doubt(const State& s, const std::string& model);
// The recent verdicts on a finished job. Its record lacks those that came after its result.
reply::Timeline late_votes(const State& s, const JobSummary& job);
// With its timeline and answer.
std::string job_text(const State& s, const JobRecord& job,
                     const std::vector<std::string>& waits_for);

// How many jobs ended in each minute of the last hour, and how long they took.
std::string hour_text(const State& s);

}  // namespace hyps::hub

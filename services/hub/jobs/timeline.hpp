// A job's events: they are added to its timeline, published and stored.
#pragma once

#include "services/hub/state/state.hpp"

namespace hyps::hub {

// Adds an event to the job's timeline; tell() publishes it.
TimelineEvent note(State& s, Job& job, TimelineEvent event);
void tell(State& s, const JobSummary& job, const TimelineEvent& event);
bool is_outcome(const TimelineEvent& event);
void note_and_tell(State& s, Job& job, TimelineEvent event);
// At the end of a round, so that a hub that is killed next knows what it has told of them.
void save_timelines(State& s);
std::int64_t since_acceptance(const State& s, const Job& job);  // In ms.

// A job without durability must not write to the disk through the log either.
inline Log::Level log_level_of(const JobSummary& job) {
  return job.is_durable ? Log::Level::info : Log::Level::debug;
}

}  // namespace hyps::hub

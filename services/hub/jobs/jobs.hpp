// The life of a job between acceptance and its announced answer.
#pragma once

#include <string>

#include "services/hub/state.hpp"

namespace hyps::hub {

// An unfinished job has its place by its state (State::jobs, State::waiting), where it stays until
// its state changes; the reference remains good all the same.
Job& add_job(State& s, Job job);
void set_state(State& s, Job& job, JobState state);
void erase_job(State& s, const JobId& id);
// With what is stored of it, as soon as the disk takes that (State::forgotten).
void forget_job(State& s, Job& job);
// Of a job, finished or not; nullptr: there is none.
const JobSummary* find_summary(const State& s, const JobId& id);

struct JobCounts {  // spot checks do not count
  std::int64_t waiting = 0;
  std::int64_t running = 0;
};
std::map<ModelName, JobCounts> count_jobs(const State& s);

// Adds an event to the job's timeline; tell() publishes it.
TimelineEvent note(State& s, Job& job, TimelineEvent event);
void tell(State& s, const JobSummary& job, const TimelineEvent& event);
bool is_outcome(const TimelineEvent& event);
void note_and_tell(State& s, Job& job, TimelineEvent event);
// At the end of a round, so that a hub that is killed next knows what it has told of them.
void save_timelines(State& s);

// A running job goes by this plan from now on; partitions whose outputs are stored count as done.
void bind_plan(Job& job, const PlanState& plan);
bool inputs_stored(const Job& job, const partition::Partition& partition);
// REQUIRES: they are stored.
std::vector<protocol::TensorRef> inputs_of(const Job& job, const partition::Partition& partition);
bool outputs_stored(const Job& job, const partition::Partition& partition);
protocol::TaskKey key_of(const Job& job, const partition::Partition& partition);

// Ends with an explicit failure, or superseded if it says by which job, once that is on disk.
void fail_job(State& s, Job& job, const std::string& message);
// Decides the outcome "done". The caller writes add_closing_records() and calls finish_job() when
// they are on disk. REQUIRES: check_report().
void close_with_answer(State& s, Job& job, const Blob& report);
void add_closing_records(const State& s, const Job& job, store::Batch& batch);
void finish_job(State& s, const JobId& id);

// To the asker's response topic, or the output topic where it named none.
void publish_answer(State& s, const JobId& job, const ModelName& model, const std::string& answer,
                    const Asker& asker);

// The broker has one of the messages with its answer, or the bus did not take it.
void on_answer_sent(State& s, const JobId& id, bool sent);
// Publishes again what the bus did not take; takes the mark off what the broker has.
void announce(State& s);

// A job without durability must not write to the disk through the log either.
inline Log::Level log_level_of(const JobSummary& job) {
  return job.is_durable ? Log::Level::info : Log::Level::debug;
}

}  // namespace hyps::hub

// A job as JSON: its events, its summary in lists and its record in the store.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

#include "services/hub/state/job.hpp"

namespace hyps::hub {

std::string to_line(const JobSummary& job, const TimelineEvent& event);  // of JSON
nlohmann::json to_json(const JobSummary& job);  // as in the reply to `jobs`

// The record in the store.
Blob encode_job(const Job& job);
Result<Job> decode_job(const Result<Blob>& record);  // Passes on the error of a failed read.
// Of a finished one without its timeline, which is most of the record: thousands are read at start.
Result<Job> decode_job_at_start(
    const Blob& record);  // without stored tensors and tasks. Errors: corrupt

}  // namespace hyps::hub

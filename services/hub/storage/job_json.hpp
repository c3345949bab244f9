// A job as JSON: its summary in lists and its record in the store.
#pragma once

#include <string>

#include "services/hub/state/job.hpp"

namespace hyps::hub {

// The record in the store.
Blob encode_job(const JobRecord& job);
Result<JobRecord> decode_job(const Result<Blob>& record);  // Passes on the error of a failed read.
// Of a finished one without its timeline, which is most of the record: thousands are read at start.
Result<JobRecord> decode_job_at_start(const Blob& record);  // Errors: corrupt

}  // namespace hyps::hub

// The answer to a job, as its asker reads it (API.md, "Answer").
#pragma once

#include <optional>
#include <string>

#include "services/hub/state/job.hpp"

namespace hyps::hub {

// Errors: invalid (what the report partition made is no JSON object).
Status check_report(const Blob& report);
// Into the job, with what lists tell of it. REQUIRES: check_report().
void write_answer(Job& job, const Blob& report);
// Updates the summary and the answer.
void set_latency(Job& job, std::int64_t ms);
// Of a job without outputs.
std::string failed_answer(const JobSummary& job, const char* state, const std::string& error);

struct Output {
  std::string digest;
  cnn::Value value = {};
};

// As the answer states it; nullopt: it names no such output.
std::optional<Output> output_in(const std::string& answer, const std::string& tensor);

}  // namespace hyps::hub

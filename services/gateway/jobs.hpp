// The job behind a request to the HTTP or ZeroMQ API.
#pragma once

#include "common/api/replies/json.hpp"
#include "common/cluster/client/client.hpp"
#include "common/vision/types/image_result.hpp"

namespace hyps::gateway {

// Blocks until the job's outcome arrives. At the deadline, it cancels the job and returns nothing.
// These functions throw Json::exception for a malformed outcome.
std::optional<Json> run_job(client::Client& client, const std::string& model, const Blob& payload,
                            const char* name, Milliseconds deadline);
// Fails unless the outcome is a result.
Status check_outcome(const Json& outcome);
// Fails unless it is a detector's result.
Result<ImageResult> boxes_in(const Json& outcome);

}  // namespace hyps::gateway

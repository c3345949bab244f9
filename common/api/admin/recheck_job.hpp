// The ordinary job behind a recheck, for a camera or a video file.
#pragma once

#include "common/api/admin/catalog.hpp"
#include "common/vision/tracking/rechecks.hpp"

namespace hyps {

// Errors: invalid, if `large` cannot judge the objects of `small`.
Result<tracking::SharedLabels> labels_for_recheck(const DeployedModel& small,
                                                  const DeployedModel& large);
// Further errors: not_found; disconnected, while a model is not ready.
Result<tracking::SharedLabels> labels_for_recheck(Catalog& catalog, const std::string& model,
                                                  const std::string& recheck,
                                                  Milliseconds max_age = Catalog::kCacheTime);

Result<protocol::Submit> recheck_job(const tracking::Rechecks::Request& request, const JobId& job,
                                     const std::string& model, const std::string& source);
Result<ImageResult> recheck_result(const Json& outcome);

}  // namespace hyps

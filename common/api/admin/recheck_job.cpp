#include "common/api/admin/recheck_job.hpp"

#include <fmt/format.h>

#include "common/api/replies/replies.hpp"
#include "common/vision/answer/labels.hpp"
#include "common/vision/image/cut_out.hpp"
#include "common/vision/types/codec.hpp"

namespace hyps {

Result<tracking::SharedLabels> labels_for_recheck(const DeployedModel& small,
                                                  const DeployedModel& large) {
  if (small.name == large.name) {
    return invalid(small.name + " cannot recheck itself; name a larger detector");
  }
  if (large.layout.empty()) {
    return invalid(large.name + " is not a detector, so it cannot say what is in an object's box");
  }
  if (small.layout.empty()) {
    return invalid(small.name + " is not a detector, so it has no objects to recheck");
  }
  HYPS_CHECK(check_accepts_images(large));
  std::vector<std::string> reported;
  for (const int id : answer::ids_of(large.classes, large.labels)) {
    if (id < std::ssize(large.labels))
      reported.push_back(large.labels[static_cast<std::size_t>(id)]);
  }
  tracking::SharedLabels labels(small.labels, large.classes.empty() ? large.labels : reported);
  if (!labels.empty()) return labels;
  return invalid(
      fmt::format("{} and {} share no label; choose another model, or deploy both with --labels",
                  large.name, small.name));
}

Result<tracking::SharedLabels> labels_for_recheck(Catalog& catalog, const std::string& model,
                                                  const std::string& recheck,
                                                  Milliseconds max_age) {
  HYPS_TRY(const auto large, catalog.available(recheck, max_age));
  HYPS_TRY(const auto small, catalog.available(model, max_age));
  return labels_for_recheck(*small, *large);
}

Result<protocol::Submit> recheck_job(const tracking::Rechecks::Request& request, const JobId& job,
                                     const std::string& model, const std::string& source) {
  Blob jpeg = request.jpeg;
  if (const auto& area = request.area) {
    const image::Rect part{static_cast<int>(area->x1), static_cast<int>(area->y1),
                           static_cast<int>(area->width()), static_cast<int>(area->height())};
    HYPS_TRY(std::string bytes, image::cut_out(jpeg, part));
    jpeg = Blob::of(std::move(bytes));
  }
  return protocol::Submit{.job = job,
                          .model = ModelName(model),
                          .source = source,
                          .keep = "all",
                          .picture = std::move(jpeg),
                          .name = protocol::kRecheckName,
                          .durability = "none",
                          .discoverable = false};
}

Result<ImageResult> recheck_result(const Json& outcome) {
  constexpr std::size_t kMaxReasonBytes = 200;
  if (reply::state_in(outcome) == protocol::JobState::done) return read_result(outcome);
  return invalid("the job failed: " + text_in(outcome, "error").substr(0, kMaxReasonBytes));
}

}  // namespace hyps

#include "services/manager/device_changes.hpp"

#include <algorithm>
#include <array>

#include "common/plan/planning/estimator.hpp"
#include "services/manager/tuning.hpp"

namespace hyps::manager {

using planning::Device;

namespace {

bool are_close(double a, double b, double ratio) {
  const auto [less, more] = std::minmax(a, b);
  return less >= more * ratio;
}

double rate_of(double seconds_per_byte) {
  return std::min(1 / seconds_per_byte, tuning::kFastLinkRate);
}

bool have_similar_links(const Device& a, const Device& b) {
  const auto measures = [](const Device& device) {
    const planning::ByteTimes times = planning::byte_times(device);
    const double image_s = device.picture_bytes / rate_of(times.arriving_s);
    return std::array{rate_of(times.sending_s), rate_of(times.arriving_s),
                      std::max(device.round_trip_s, tuning::kShortRoundTrip_s),
                      std::max(image_s, tuning::kShortImageTransfer_s)};
  };
  return std::ranges::equal(measures(a), measures(b), [](double x, double y) {
    return are_close(x, y, tuning::kSimilarLinks);
  });
}

bool compute_alike(const Device& a, const Device& b) {
  return a.id == b.id && a.memory_bytes == b.memory_bytes && a.safe_zone == b.safe_zone &&
         a.quarantined == b.quarantined && a.runs_regions == b.runs_regions &&
         are_close(planning::gflops_of(a), planning::gflops_of(b), tuning::kSimilarSpeeds);
}

std::size_t timed_steps(const Device& device) {
  return device.observed ? device.observed->steps.size() : 0;
}

bool are_alike(const Device& a, const Device& b) {
  return compute_alike(a, b) && timed_steps(a) == timed_steps(b) && have_similar_links(a, b);
}

}  // namespace

void DeviceChanges::watch(const Devices& cluster, Milliseconds now) {
  // Links are left out, because their measured rates vary with any load.
  if (std::ranges::equal(cluster, cluster_, compute_alike)) return;
  cluster_ = cluster;
  cluster_changed_at_ = now;
}

bool DeviceChanges::call_for_new_plan(const Devices& devices,
                                      const std::vector<protocol::Route>& routes,
                                      Milliseconds now) {
  if (!planned_for_) {
    planned_for_ = devices;
    std::erase_if(*planned_for_, [&](const Device& device) {
      return std::ranges::count(routes, device.id, &protocol::Route::worker) == 0;
    });
  }
  if (std::ranges::equal(*planned_for_, devices, are_alike)) {
    differ_since_.reset();
    return false;
  }
  if (!differ_since_) differ_since_ = now;
  // The measurements of a load take a while to settle.
  const bool has_settled = now - cluster_changed_at_ >= calm_ / 2;
  return !cluster_.empty() && has_settled && now - *differ_since_ >= calm_ && now >= end_of_pause();
}

void DeviceChanges::note_first_plan(const Devices& devices, Milliseconds now) {
  planned_for_ = devices;
  planned_at_ = now;
  pause_ = calm_;
  differ_since_.reset();
}

void DeviceChanges::note_evaluation(const Devices& devices, Milliseconds now) {
  const bool was_quiet = now - planned_at_ > pause_ * tuning::kQuietPauses;
  const Milliseconds pause = was_quiet ? calm_ : pause_;
  note_first_plan(devices, now);
  pause_ = std::min(2 * pause, calm_ * tuning::kLongestPauseInCalms);
}

}  // namespace hyps::manager

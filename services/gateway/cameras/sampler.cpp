#include "services/gateway/cameras/sampler.hpp"

#include <algorithm>
#include <cmath>

namespace hyps::gateway {
namespace {

// With its latency, an unchanged scene gets a new result at least every ten seconds.
constexpr Milliseconds kRefreshInterval{7000};
constexpr Milliseconds kResendInterval{5000};
constexpr Milliseconds kUrgentInterval{1000};
// A permit that comes this soon, from a cluster with this much spare time, lasts for a while.
constexpr Milliseconds kPromptPermit{50};
constexpr double kAmpleIdleShare = 0.25;
constexpr Milliseconds kPermitLifetime{1000};
constexpr Milliseconds kPendingLifetime{30'000};
constexpr std::size_t kMaxOverdueFrames = 16;

// Leaves out what is outside the frame.
std::vector<image::Rect> pixels_of(const Areas& areas, const image::YuvImage& frame) {
  const auto pixel = [](double fraction, int side) {
    return static_cast<int>(std::lround(std::clamp(fraction, 0.0, 1.0) * side));
  };
  std::vector<image::Rect> rects;
  for (const auto& [x1, y1, x2, y2] : areas) {
    const int x = pixel(x1, frame.width);
    const int y = pixel(y1, frame.height);
    const image::Rect rect{x, y, pixel(x2, frame.width) - x, pixel(y2, frame.height) - y};
    if (rect.width > 0 && rect.height > 0) rects.push_back(rect);
  }
  return rects;
}

}  // namespace

Sampler::Effects Sampler::on_frame(video::Frame frame, Hub hub, Milliseconds now, bool is_needed) {
  while (!pending_.empty() && now - pending_.front().at > kPendingLifetime) give_up_oldest();
  const Milliseconds period = now - std::exchange(frame_at_, now);
  frame_ = std::move(frame);
  if (camera_.motion) thumbnail_ = thumbnail_of(frame_.image);
  const bool is_new = (is_needed && pending_.empty()) || shows_change();
  Effects effects{
      .is_wanted = is_new || now - refreshed_at_ >= kRefreshInterval,
      .reuse = !is_new && reference_ && std::ranges::all_of(pending_, &Pending::is_refresh)};
  effects.is_urgent = is_needed && hub == Hub::reachable && now >= urgent_until_;
  if (effects.is_urgent) urgent_until_ = now + kUrgentInterval;
  if (!effects.is_wanted) {
    skipped_s_ = frame_.captured_s;
    return effects;
  }
  if (hub == Hub::unreachable) return effects;
  if (now < permitted_until_ && pending_.empty()) {
    effects.submit = submit(now);
    effects.reuse = false;
  } else if (!offered_at_ || now - *offered_at_ >= kResendInterval) {
    offered_at_ = now;
    permitted_until_ = Milliseconds(0);
    effects.offer = std::min(period, kPendingLifetime);
    effects.reuse = false;
  }
  return effects;
}

Sampler::Effects Sampler::on_permit(Milliseconds now, double idle_share) {
  const auto offered_at = std::exchange(offered_at_, std::nullopt);
  if (!offered_at) return {};
  if (now - *offered_at <= kPromptPermit && idle_share >= kAmpleIdleShare) {
    permitted_until_ = now + kPermitLifetime;
  }
  return {.submit = submit(now)};
}

std::optional<Sampler::Sent> Sampler::on_outcome(const JobId& job, protocol::JobState state,
                                                 Milliseconds now) {
  if (state != protocol::JobState::done) permitted_until_ = Milliseconds(0);
  if (state != protocol::JobState::superseded) reference_.reset();
  if (const auto late = std::ranges::find(overdue_, job, &Sent::job); late != overdue_.end()) {
    Sent sent = std::move(*late);
    overdue_.erase(state == protocol::JobState::done ? overdue_.begin() : late, late + 1);
    return sent;
  }
  const auto found = std::ranges::find(pending_, job, [](const Pending& p) { return p.sent.job; });
  if (found == pending_.end()) return std::nullopt;
  Sent sent = std::move(found->sent);
  if (state == protocol::JobState::done) {
    reference_ = std::move(found->thumbnail);
    pending_.erase(pending_.begin(), found + 1);  // Results arrive in order.
    overdue_.clear();
  } else {
    // The next frame was compared with this one, which now gets no result.
    if (!found->is_refresh && found + 1 != pending_.end()) found[1].is_refresh = false;
    if (focus_.windows > 0 && !found->is_partial) refreshed_at_ = now - kRefreshInterval;
    pending_.erase(found);
  }
  return sent;
}

void Sampler::reset() {
  while (!pending_.empty()) give_up_oldest();
  offered_at_.reset();
  permitted_until_ = Milliseconds(0);
}

void Sampler::give_up_oldest() {
  if (overdue_.size() == kMaxOverdueFrames) overdue_.pop_front();
  overdue_.push_back(std::move(pending_.front().sent));
  pending_.pop_front();
}

bool Sampler::shows_change() const {
  if (!camera_.motion || (pending_.empty() && !reference_)) return true;
  return has_changed(camera_, pending_.empty() ? *reference_ : pending_.back().thumbnail,
                     thumbnail_, focus_.windows);
}

// Any of the pending frames may be the last to get a result before this one.
Areas Sampler::active_areas() const {
  const Areas watched = watched_areas(camera_);
  Areas areas;
  std::ranges::copy_if(focus_.tracks.unsettled, std::back_inserter(areas),
                       [&](const Box& box) { return overlaps(watched, box); });
  const auto add_changes = [&](const Thumbnail& before) {
    std::ranges::copy(changed_areas(camera_, before, thumbnail_), std::back_inserter(areas));
  };
  if (reference_) add_changes(*reference_);
  for (const Pending& one : pending_) add_changes(one.thumbnail);
  return areas;
}

std::optional<Sampler::Sent> Sampler::submit(Milliseconds now) {
  auto jpeg = image::to_jpeg(frame_.image);
  if (!jpeg) return std::nullopt;
  const bool is_partial =
      focus_.windows > 0 && camera_.motion && reference_ && now - refreshed_at_ < kRefreshInterval;
  Areas areas = is_partial ? active_areas() : watched_areas(camera_);
  regions::Hints hints;
  if (focus_.windows > 0) hints.areas = pixels_of(areas, frame_.image);
  hints.known = pixels_of(focus_.tracks.known, frame_.image);
  Sent sent{JobId(job_prefix_ + std::to_string(++jobs_)),
            Blob::of(std::move(*jpeg)),
            {frame_.time_s, frame_.captured_unix_ms},
            {frame_.captured_s, skipped_s_, std::move(areas)},
            std::move(hints)};
  const bool is_refresh = !shows_change();
  pending_.push_back({sent, thumbnail_, is_refresh, now, is_partial});
  if (!is_partial) refreshed_at_ = now;
  return sent;
}

}  // namespace hyps::gateway

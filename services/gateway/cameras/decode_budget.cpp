#include "services/gateway/cameras/decode_budget.hpp"

#include <algorithm>
#include <cmath>

namespace hyps::gateway {
namespace {

constexpr Milliseconds kWindow{10'000};
constexpr double kNoticeableLagS = 0.5;
constexpr double kMaxLagS = 2;
constexpr Milliseconds kMinLagTime{2000};  // A burst after a pause in the network is shorter.
constexpr double kMaxKeyRate = 4;          // Above it, skipping other frames saves little.
constexpr double kMinKeyFrames = 2;        // In a window. With fewer, the camera would seem frozen.
constexpr double kMinIdleShare = 0.25;     // Workers need this much spare time for more frames.
constexpr Milliseconds kRecoveryTrial{60'000};
constexpr int kMaxDoublings = 5;
// Between these shares of the cluster, relative to a camera's key frames, its decoding stays.
constexpr double kSmallShare = 1.15;
constexpr double kUnfairShare = 1.25;
constexpr double kClearlySmallShare = 0.9;

// Each change affects all shares, so a camera acts only in one of this many windows. The closer the
// shares are to their goal, the fewer cameras need to change.
std::uint64_t windows_per_turn(double share) {
  constexpr double kNearby = 0.08;
  if (share < kClearlySmallShare) return 1;
  return share < kSmallShare - 2 * kNearby || share > kUnfairShare + kNearby ? 3 : 6;
}

double seconds_of(Milliseconds time) { return std::chrono::duration<double>(time).count(); }

}  // namespace

void DecodeBudget::start() {
  needs_restart_ = false;
  window_ = {};
  last_frame_.reset();
  lag_s_ = 0;
  lagging_since_.reset();
}

void DecodeBudget::on_frame(const video::Frame& frame, bool is_wanted, double cpu_s,
                            Milliseconds now) {
  measure_lag(frame.time_s, now);
  if (window_.begin) {
    window_.length = now - *window_.begin;
    window_.key_frames = static_cast<double>(frame.key_frames - window_.earlier_key_frames);
  }
  if (window_.length >= kWindow) close_window(cpu_s, now);
  if (!window_.begin) window_ = {now, cpu_s, frame.key_frames};
  ++window_.frames;
  if (is_wanted) ++window_.wanted;
}

void DecodeBudget::measure_lag(double time_s, Milliseconds now) {
  if (last_frame_ && time_s >= last_frame_->first) {
    lag_s_ = std::max(
        0.0, lag_s_ + seconds_of(now - last_frame_->second) - (time_s - last_frame_->first));
  }
  last_frame_ = {time_s, now};
  if (lag_s_ < kNoticeableLagS) {
    lagging_since_.reset();
  } else if (!lagging_since_) {
    lagging_since_ = now;
    was_idle_ = false;
  }
}

// If the decoder is idle, the lag comes from the camera's clock. One probe can miss a busy thread.
void DecodeBudget::on_probe(bool is_idle, Milliseconds now) {
  if (std::exchange(was_idle_, is_idle) && is_idle) {
    lag_s_ = 0;
    lagging_since_.reset();
  } else if (lagging_since_ && lag_s_ > kMaxLagS && now - *lagging_since_ >= kMinLagTime) {
    // The restart also drops the backlog. It slows the other decoders, so avoid a second one.
    if (!has_only_key_frames(decoding_) && window_.takes_less_than(kClearlySmallShare)) {
      return change_to(Decoding::cluster_is_busy, now);
    }
    change_to(
        decoding_ == Decoding::all_frames ? Decoding::reference_frames : Decoding::decoder_is_slow,
        now);
  }
}

Milliseconds DecodeBudget::backlog(Milliseconds now) const {
  constexpr Milliseconds kProbingTime{
      500};  // Until then, the lag may come from the camera's clock.
  if (!lagging_since_ || now - *lagging_since_ < kProbingTime) return Milliseconds(0);
  return Milliseconds(std::llround(1000 * lag_s_));
}

double DecodeBudget::Window::mean_frames() const { return mean_fps * seconds_of(length); }

// The camera's own count is noisy, so it counts only where it is clearly above the mean.
double DecodeBudget::Window::taken_frames() const {
  return mean_fps > 0 ? std::max(mean_frames(), submitted - 2.0) : submitted;
}

bool DecodeBudget::Window::takes_less_than(double share) const {
  const bool is_mostly_refused = 2 * (wanted - submitted) > frames;
  return is_mostly_refused && taken_frames() < share * key_frames && key_frames >= kMinKeyFrames &&
         key_frames <= kMaxKeyRate * seconds_of(length);
}

void DecodeBudget::close_window(double cpu_s, Milliseconds now) {
  const Window window = std::exchange(window_, {});
  const auto is_our_turn = [&, turn = ++turn_](double frames) {
    return turn % windows_per_turn(frames / std::max(window.key_frames, 1.0)) == 0;
  };
  const bool is_left_behind =
      window.mean_frames() > kUnfairShare * window.key_frames && is_our_turn(window.mean_frames());
  if (may_recover(window, is_left_behind, now)) {
    return change_to(
        decoding_ == Decoding::decoder_is_slow ? Decoding::reference_frames : Decoding::all_frames,
        now);
  }
  if (has_only_key_frames(decoding_)) return;
  // Small changes are not reported, so that all gateways plan with the same figure.
  const double cost =
      std::clamp(1000 * (cpu_s - window.cpu_s) / seconds_of(window.length), 1.0, 1e6);
  if (std::abs(cost - cost_) > cost_ / 4.0) cost_ = static_cast<int>(cost);
  if (window.takes_less_than(kSmallShare) && is_our_turn(window.taken_frames())) {
    change_to(Decoding::cluster_is_busy, now);
  }
}

bool DecodeBudget::may_recover(const Window& window, bool is_left_behind, Milliseconds now) const {
  const bool is_busy = decoding_ == Decoding::cluster_is_busy;
  const Milliseconds pause = (is_busy ? kWindow : kRecoveryTrial) * (1 << failed_recoveries_);
  if (decoding_ == Decoding::all_frames || now - changed_at_ < pause) return false;
  if (is_busy && is_left_behind) return true;
  // The hub leaves slow workers idle even while cameras wait. One offer may still be open.
  if (has_only_key_frames(decoding_) && window.submitted + 1 < window.wanted) return false;
  return std::min(idle_share_, window.least_idle_share) >= kMinIdleShare;
}

void DecodeBudget::change_to(Decoding decoding, Milliseconds now) {
  if (decoding < decoding_) {
    recovered_at_ = now;
  } else if (const auto recovered_at = std::exchange(recovered_at_, std::nullopt)) {
    const bool has_failed = now - *recovered_at < kRecoveryTrial;
    failed_recoveries_ = has_failed ? std::min(failed_recoveries_ + 1, kMaxDoublings) : 0;
  }
  decoding_ = decoding;
  changed_at_ = now;
  needs_restart_ = true;
  lagging_since_.reset();
}

}  // namespace hyps::gateway

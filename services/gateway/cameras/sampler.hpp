// Chooses which frames of a camera are computed, and when they are sent. A pure core.
#pragma once

#include <deque>
#include <optional>

#include "common/base/ids.hpp"
#include "common/base/time.hpp"
#include "common/cluster/protocol/states.hpp"
#include "common/vision/regions/regions.hpp"
#include "common/vision/tracking/pipeline.hpp"
#include "common/vision/video/frame_parser.hpp"
#include "services/gateway/cameras/motion.hpp"

namespace hyps::gateway {

class Sampler {
 public:
  enum class Hub : std::uint8_t { unreachable, reachable };
  struct Sent {
    JobId job;
    Blob jpeg;
    FrameTimes times = {};
    tracking::Pipeline::Frame frame = {};
    regions::Hints hints = {};
  };
  using Focus = tracking::Pipeline::Focus;
  struct Effects {
    bool is_wanted = false;                  // The frame should be computed.
    bool reuse = false;                      // The latest result still describes the scene.
    std::optional<Milliseconds> offer = {};  // With the period of the frames.
    std::optional<Sent> submit = {};
    bool is_urgent = false;  // Ask the hub for a larger share.
  };

  // Job IDs begin with `job_prefix`.
  Sampler(Camera camera, std::string job_prefix)
      : camera_(std::move(camera)), job_prefix_(std::move(job_prefix)) {}

  void set_focus(Focus focus) { focus_ = std::move(focus); }
  // `is_needed` asks for the frame even if it shows no change, unless another is being computed.
  // It also makes the camera urgent.
  Effects on_frame(video::Frame frame, Hub hub, Milliseconds now, bool is_needed = false);
  // `idle_share` is the spare time of the workers, as the permit reports it.
  Effects on_permit(Milliseconds now, double idle_share = 0);
  // Returns the job's frame. There is none for a repeated outcome, or for a job of another reader.
  std::optional<Sent> on_outcome(const JobId& job, protocol::JobState state, Milliseconds now);
  // The hub or the broker has restarted, so offers and jobs may be lost.
  void reset();

 private:
  struct Pending {
    Sent sent;
    Thumbnail thumbnail;
    bool is_refresh = false;  // It shows the same scene as the frame before it.
    Milliseconds at{0};
    bool is_partial = false;  // It skips windows that show no change.
  };
  void give_up_oldest();
  [[nodiscard]] bool shows_change() const;
  [[nodiscard]] Areas active_areas() const;
  std::optional<Sent> submit(Milliseconds now);

  const Camera camera_;
  const std::string job_prefix_;
  std::uint64_t jobs_ = 0;

  video::Frame frame_;  // The newest.
  Thumbnail thumbnail_;
  Focus focus_;
  Milliseconds frame_at_{0};
  double skipped_s_ = 0;
  std::optional<Thumbnail> reference_;  // The frame that has the latest result.
  std::deque<Pending> pending_;
  std::deque<Sent> overdue_;      // They are no longer expected, but a result may still come.
  Milliseconds refreshed_at_{0};  // When the latest frame that is not partial was sent.
  std::optional<Milliseconds> offered_at_;
  Milliseconds permitted_until_{0};  // Until then, frames need no offer.
  Milliseconds urgent_until_{0};
};

}  // namespace hyps::gateway

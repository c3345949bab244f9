// The frames that gateways offer, and the order in which they may be sent (dispatch/README.md,
// "Offers").
#pragma once

#include <functional>
#include <map>
#include <optional>

#include "common/base/rate_meter.hpp"
#include "common/cluster/messaging/topics.hpp"
#include "common/cluster/protocol/client.hpp"

namespace hyps::hub {

// One model's cameras, in start-time fair queueing.
class OfferQueue {
 public:
  struct Camera {
    bus::Peer gateway;
    double turn = 0;  // In virtual time, which advances by one per frame of each source.
    Milliseconds period{1};
    Milliseconds offered_at{0};
    Milliseconds waiting_since{0};  // The first offer after its latest permit.
    Milliseconds favoured_until{0};
    bool has_offer = false;
    std::optional<Milliseconds> permitted_at;  // Until the frame arrives.
    JobId frame;                               // The latest that arrived with a permit.
  };
  using Cameras = std::map<std::string, Camera>;

  void add(const bus::Peer& gateway, const protocol::FrameOffer& offer, Milliseconds now);
  // For a short time, the camera gets several frames for each turn.
  void favour(const std::string& source, Milliseconds now);
  // Permits the next eligible offer, if there is one. While other sources have waiting jobs, a
  // camera gets no more than each of them.
  const Cameras::value_type* permit(const std::function<bool(const std::string&)>& is_eligible,
                                    bool is_contended, Milliseconds now);
  // Returns whether the source had a permit.
  bool arrive(const std::string& source, const JobId& frame, Milliseconds now);
  // A job without a permit has started, while `sources` sources had such jobs waiting.
  void note_other_start(std::int64_t sources) { clock_ += 1 / static_cast<double>(sources); }
  void expire(Milliseconds now);

  [[nodiscard]] const Cameras& cameras() const { return cameras_; }
  [[nodiscard]] std::int64_t offers() const;
  // The offers of cameras that other sources have overtaken by a whole turn.
  [[nodiscard]] std::int64_t overtaken() const;
  // Whether an offer from before this time is still waiting.
  [[nodiscard]] bool has_offer_from_before(Milliseconds time) const;
  // The permits whose frames are still expected.
  [[nodiscard]] std::int64_t permits(Milliseconds now) const;
  // From a permit to its frame.
  [[nodiscard]] double round_trip_ms() const { return round_trip_ms_; }
  [[nodiscard]] double mean_fps(Milliseconds now) const {
    return permitted_.per_second(now) / std::max<double>(1, static_cast<double>(cameras_.size()));
  }

 private:
  Cameras cameras_;
  RateMeter permitted_;
  double clock_ = 0;
  double round_trip_ms_ = 0;
};

using OfferTable = std::map<ModelName, OfferQueue>;

}  // namespace hyps::hub

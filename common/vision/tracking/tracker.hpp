// Follows objects from frame to frame. A pure core; see README.md.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "common/vision/tracking/motion_model.hpp"
#include "common/vision/types/image_result.hpp"

namespace hyps::tracking {

// A detection as the tracker needs it, in any unit of length.
struct Observation {
  Box box;  // REQUIRES: a positive width and height.
  std::string label;
  double score = 0;
  bool is_weak = false;   // It may continue a track, but neither starts nor confirms one.
  bool is_class = false;  // It describes the whole image, so only its label identifies it.
};

struct Track {
  struct Votes {
    int frames = 0;
    double score = 0;  // The sum.
  };

  Track(TrackId number, const Observation& first, double time_s);
  // It has stayed in one place for some seconds.
  [[nodiscard]] bool is_stationary() const;
  [[nodiscard]] Box expected_box(double time_s) const;

  TrackId id;
  std::string label;  // By vote.
  bool is_confirmed = false;
  Observation latest;
  int misses = 0;  // Computed frames since the latest detection.
  std::map<std::string, Votes> votes;
  MotionModel motion;
  Box place;  // Where it has been since `arrived_s`.
  double arrived_s;
  double seen_s;
  double strong_s;      // When it last had a detection that was not weak.
  double missed_s = 0;  // When the first of the `misses` was captured.
};

// Times are those of capture, in seconds on a clock that does not jump.
class Tracker {
 public:
  static constexpr std::size_t kMaxTracks = 300;

  // A track is confirmed once `confirm` frames agree on its label.
  explicit Tracker(int confirm) : confirm_(confirm) {}

  // Takes a computed frame's detections, best first. Returns the track of each, or 0. `skipped_s`
  // is the time of the latest earlier frame that did not need to be computed. The `held` tracks are
  // in a part of the frame that is unchanged and was not computed; they are neither hit nor missed.
  std::vector<TrackId> update(std::span<const Observation> detections, double time_s,
                              double skipped_s = 0, const std::set<TrackId>& held = {});
  // A frame shows the same scene as the latest computed one.
  void hold(double time_s);
  // Continues a confirmed track of an earlier tracker. REQUIRES: no frame yet, and skip_past(id).
  void restore(TrackId id, const Observation& latest, bool is_stationary);
  // Another tracker has used this ID, so new tracks get higher ones.
  void skip_past(TrackId id) { next_id_ = std::max(next_id_, id + 1); }

  [[nodiscard]] const std::vector<Track>& tracks() const { return tracks_; }
  [[nodiscard]] TrackId next_id() const { return next_id_; }
  // Whether a track is about to be confirmed or to end, so that unchanged frames matter too.
  [[nodiscard]] bool needs_frames() const;
  // The time between the latest computed frame and the frame before it, computed or not.
  [[nodiscard]] double gap_s() const { return gap_s_; }

 private:
  void begin_frame(double time_s, double skipped_s);
  void vote(Track& track, const Observation& detection) const;
  void expire(double time_s);

  int confirm_;
  TrackId next_id_ = 1;
  std::vector<Track> tracks_;  // By ID.
  std::optional<double> frame_s_;
  double gap_s_ = 0;
};

}  // namespace hyps::tracking

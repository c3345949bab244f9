// Follows objects from frame to frame. A pure core; see README.md.
#pragma once

#include <span>

#include "common/vision/tracking/motion_model.hpp"
#include "common/vision/types/groups.hpp"
#include "common/vision/types/image_result.hpp"

namespace hyps::tracking {

// A detection as the tracker needs it, in any unit of length.
struct Observation {
  Box box;  // REQUIRES: a positive width and height.
  std::string label;
  double score = 0;
  Group group = Group::none;
  bool is_wanted = true;     // The user has asked for its label.
  bool is_weak = false;      // It may continue a track, but neither starts nor confirms one.
  bool is_doubtful = false;  // It confirms only a track that moves.
  bool is_class = false;     // It describes the whole image, so only its label identifies it.
};

struct Track {
  struct Votes {
    int frames = 0;
    double score = 0;  // The sum.
    Group group = Group::none;
    bool is_wanted = true;
  };

  Track(TrackId number, const Observation& first, double time_s);
  // It has stayed in one place for some seconds.
  [[nodiscard]] bool is_stationary() const;
  [[nodiscard]] const Votes& winner() const { return votes.at(label); }
  [[nodiscard]] Box expected_box(double time_s) const;

  TrackId id;
  std::string label;  // By vote.
  bool is_confirmed = false;
  Observation latest;    // Its box includes the parts that were hidden.
  int hits = 0;          // The frames that showed it, up to the number that confirms.
  int certain_hits = 0;  // Those that were certain, less the doubtful ones in the same place.
  bool has_lapsed = false;
  std::int64_t age = 1;  // All frames that showed it.
  int misses = 0;        // Computed frames since the latest detection.
  std::map<std::string, Votes> votes;
  MotionModel motion;
  Point origin;
  bool has_travelled = false;  // It has been further than its own size from its origin.
  Box place;                   // Where it has been since `arrived_s`.
  std::optional<Box> rest;     // Its box when it became stationary.
  double arrived_s;
  double seen_s;
  double strong_s;      // When it last had a detection that was not weak.
  double missed_s = 0;  // When the first of the `misses` was captured.
};

// Times are those of capture, in seconds on a clock that does not jump.
class Tracker {
 public:
  static constexpr std::size_t kMaxTracks = 300;
  // After a longer gap between frames, anything may have happened.
  static constexpr double kMaxGapS = 5;

  // A track is confirmed once `confirm` frames agree on its label.
  explicit Tracker(int confirm) : confirm_(confirm) {}

  // The image has no edges by default.
  void set_image(const Box& image) { image_ = image; }
  // Takes a computed frame's detections, best first. Returns the track of each, or 0. `skipped_s`
  // is the time of the latest earlier frame that did not need to be computed. The `held` tracks are
  // in a part of the frame that is unchanged and was not computed; they are neither hit nor missed.
  std::vector<TrackId> update(std::span<const Observation> detections, double time_s,
                              double skipped_s = 0, const std::set<TrackId>& held = {});
  // A frame shows the same scene as the latest computed one.
  void hold(double time_s);
  void end_all_but_parked();
  // Continues a confirmed track of an earlier tracker. REQUIRES: no frame yet, and skip_past(id).
  void restore(TrackId id, const Observation& latest, bool is_stationary);
  // Another tracker has used this ID, so new tracks get higher ones.
  void skip_past(TrackId id) { next_id_ = std::max(next_id_, id + 1); }

  [[nodiscard]] const std::vector<Track>& tracks() const { return tracks_; }
  [[nodiscard]] TrackId next_id() const { return next_id_; }
  // Whether a track moves, or is about to be confirmed or to end, so that every frame matters.
  [[nodiscard]] bool needs_frames() const;
  // The time between the latest computed frame and the frame before it, computed or not.
  [[nodiscard]] double gap_s() const { return gap_s_; }
  // Whether the camera has turned since the frame before.
  [[nodiscard]] bool has_turned() const { return has_turned_; }

 private:
  using Matches = std::vector<std::optional<std::size_t>>;  // The track of each detection.

  void begin_frame(double time_s, double skipped_s);
  [[nodiscard]] Matches match(std::span<const Observation> detections,
                              const std::vector<std::size_t>& originals, double time_s,
                              const std::set<TrackId>& held) const;
  [[nodiscard]] Box completed(const Box& seen, const Box& expected, const Track& track) const;
  void move(Track& track, const Observation& detection, double time_s) const;
  [[nodiscard]] std::optional<std::size_t> owner_of(const Observation& part) const;
  void vote(Track& track, const Observation& detection) const;
  void follow_camera();
  void expire(double time_s);

  int confirm_;
  TrackId next_id_ = 1;
  Box image_{-HUGE_VAL, -HUGE_VAL, HUGE_VAL, HUGE_VAL};
  std::vector<Track> tracks_;  // By ID.
  std::optional<double> frame_s_;
  double gap_s_ = 0;
  bool has_turned_ = false;
  double resumed_s_ = -HUGE_VAL;  // When the latest outage ended.
};

}  // namespace hyps::tracking

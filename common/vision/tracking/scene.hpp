// Follows the objects of consecutive results, and says when they enter, leave and cross lines. A
// pure core; see README.md.
#pragma once

#include <deque>
#include <tuple>
#include <utility>

#include "common/vision/tracking/readings.hpp"
#include "common/vision/tracking/rules.hpp"
#include "common/vision/tracking/tracker.hpp"
#include "common/vision/types/camera_event.hpp"

namespace hyps::tracking {

class Scene {
 public:
  struct Options {
    Rules rules = {};
    std::string id_prefix = {};  // Of events.
    std::string view = {};       // Objects from a snapshot of another view leave at once.
  };
  struct Update {
    ImageResult tracked;  // Its detections have their tracks, and those tracks' best readings.
    CameraEvents events;
  };
  // Where the tracks are expected in a frame, in fractions of its width and height.
  struct Outlook {
    Areas unsettled;  // They are unconfirmed, moving or missed.
    Areas known;      // They need no more results of second models.
  };

  explicit Scene(Options options) : options_(std::move(options)), tracker_(rules().confirm) {}
  [[nodiscard]] const Rules& rules() const { return options_.rules; }

  // Follows the boxes or the best class. A reused detection only holds its track.
  Update update(ImageResult result, double time_s, double skipped_s = 0);
  // These are as in Tracker.
  CameraEvents hold(const FrameTimes& times, double time_s);
  [[nodiscard]] bool needs_frames() const { return tracker_.needs_frames(); }
  [[nodiscard]] Outlook outlook(double time_s) const;
  // The second models have changed.
  void forget_readings();
  // The video has ended. Objects that its last frame shows do not leave, unless `all_leave`.
  CameraEvents finish(bool all_leave = false);
  // The camera has stopped sending images for now, so all objects but parked vehicles leave.
  CameraEvents sleep();
  [[nodiscard]] bool has_entered(TrackId id, const std::string& zone) const;

  [[nodiscard]] const std::vector<Track>& tracks() const { return tracker_.tracks(); }
  [[nodiscard]] SceneSnapshot snapshot() const;
  // Whether the snapshot has changed notably since the last call.
  bool take_change() { return std::exchange(has_changed_, false); }
  // REQUIRES: no frame has been taken.
  void restore(const SceneSnapshot& snapshot);
  // Lets the objects leave that another Scene has announced and abandoned. `history` has the
  // camera's latest stored events, newest first. REQUIRES: no other Scene follows it any more.
  CameraEvents close_abandoned(const CameraEvents& history);

 private:
  using Place = std::optional<std::string>;  // A zone, or the whole image if there are none.
  using Visit = std::tuple<TrackId, std::string, Place>;  // The string is the label.
  struct Side {
    Point foot;                          // The latest that was clearly on one side of the line.
    std::optional<Sighting> early = {};  // When it crossed, if that was before its confirmation.
  };
  struct Object {
    Sighting latest;
    std::string label;                  // As announced.
    std::set<Place> places;             // That it has entered.
    std::map<std::string, Side> sides;  // By line.
    bool is_stationary = false;
    Readings readings = {};
    // Of the readings, as announced. They are unknown for a restored object.
    std::optional<std::string> words = {};
    // In the previous frame, or where it was before its confirmation.
    std::optional<Point> foot = {};
    bool may_cross = false;  // It is confirmed and wanted, and it moves.
    std::vector<Point> path = {};
    std::optional<double> masked_s = {};          // Since when it has been in a mask.
    std::map<std::string, double> arrivals = {};  // Since when it has stood in each zone.
  };

  [[nodiscard]] std::uint64_t own_number_of(const CameraEvent& event) const;
  [[nodiscard]] bool causes_events(const Track& track) const;
  void stamp_visible(const FrameTimes& times);
  CameraEvents reconcile();
  [[nodiscard]] std::set<Place> places_of(const Track& track, Object& object) const;
  void move_to(const std::set<Place>& places, TrackId id, Object& object, CameraEvents& events);
  void pass_zones(const Track& track, const std::set<Place>& next, Object& object,
                  CameraEvents& events);
  void cross_lines(const Track& track, Object& object, CameraEvents& events);
  void step_to(Point foot, const std::string& line, TrackId id, Object& object,
               CameraEvents& events);
  void end(TrackId id, Object& object, CameraEvents& events);
  CameraEvent event_of(CameraEvent::Kind kind, TrackId id, Object& object);

  const Options options_;
  Tracker tracker_;
  std::map<TrackId, Object> objects_;
  std::uint64_t events_ = 0;
  std::deque<std::pair<std::uint64_t, Visit>> recent_leaves_;  // With the numbers of their events.
  bool has_changed_ = false;
  bool has_frames_ = false;
};

}  // namespace hyps::tracking

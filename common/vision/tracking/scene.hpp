// Turns the results of consecutive frames into events (docs/API.md, "Camera events"). A pure core.
#pragma once

#include <deque>
#include <functional>
#include <nlohmann/json.hpp>
#include <set>
#include <tuple>

#include "common/vision/tracking/readings.hpp"
#include "common/vision/tracking/regions.hpp"
#include "common/vision/tracking/tracker.hpp"

namespace hyps::tracking {

inline constexpr int kDefaultConfirm = 3;
inline constexpr int kMaxConfirm = 100;

class Scene {
 public:
  using Json = nlohmann::json;
  using Events = std::vector<Json>;
  using Counts = std::map<std::string, int>;  // By label.
  struct Options {
    Zones zones = {};
    Lines lines = {};
    int confirm = kDefaultConfirm;
    std::string id_prefix = {};                     // Of events.
    std::function<bool(const Json&)> is_weak = {};  // See Detection::is_weak.
    std::string view = {};  // Objects from a snapshot of another view leave at once.
  };
  // Where the tracks are expected in a frame, in fractions of its width and height.
  struct Outlook {
    std::vector<Box> unsettled;  // They are unconfirmed, moving or missed.
    std::vector<Box> known;      // They need no more results of second models.
  };

  explicit Scene(Options options) : options_(std::move(options)), tracker_(options_.confirm) {}

  // Adds `track` to the detections or the best class of a result, and `track_label` if the track is
  // confirmed. A detection's `then` becomes the best of its track. One that has `reused` is a copy
  // from the previous result, and only holds its track. Events copy the result's `time_s` and
  // `captured_unix_ms`. Throws Json::exception for a malformed result, before anything has changed.
  Events update(Json& result, double time_s, double skipped_s = 0);
  // These are as in Tracker. `result` has the times of the unchanged frame.
  Events hold(const Json& result, double time_s);
  [[nodiscard]] bool needs_frames() const { return tracker_.needs_frames(); }
  [[nodiscard]] Outlook outlook(double time_s) const;
  // The second models have changed.
  void forget_readings();
  // The video has ended. Objects that its last frame shows do not leave.
  Events finish();

  // The objects that have entered and not left, in one zone or anywhere.
  [[nodiscard]] Counts counts(const std::optional<std::string>& zone = {}) const;

  // What another Scene needs in order not to announce these objects again, if that has changed.
  std::optional<std::string> take_snapshot();
  // Ignores a malformed snapshot. REQUIRES: no frame has been taken.
  void restore(const std::string& snapshot);
  // Lets the objects leave that another Scene has announced and abandoned. `history` has the
  // camera's latest stored events, newest first. Throws Json::exception if one is malformed, before
  // anything has changed. REQUIRES: no other Scene follows the camera any more.
  Events close_abandoned(const Json& history);

 private:
  using Place = std::optional<std::string>;  // A zone, or the whole image if there are none.
  using Visit = std::tuple<TrackId, std::string, Place>;  // The string is the label.
  struct Sighting {
    double score = 0;
    std::optional<Box> box;  // In pixels. A class has none.
    Point image{1, 1};       // The width and height.
    std::optional<double> time_s;
    std::optional<std::int64_t> captured_unix_ms;
  };
  struct Object {
    Sighting latest;
    std::string label;       // As announced.
    std::set<Place> places;  // That it has entered.
    // By line, its latest foot point that was clearly on one side.
    std::map<std::string, Point> sides;
    bool is_stationary = false;
    Readings readings = {};
  };

  static Sighting sighting_of(const Json& found, const Json& result);
  static Json json_of(const Sighting& sighting);
  static Detection detection_of(const Sighting& sighting, std::string label);
  static Visit visit_of(const Json& event);
  [[nodiscard]] std::uint64_t own_number_of(const Json& event) const;
  void show_readings(Json& result) const;
  void stamp_visible(const Json& result);
  Events reconcile();
  [[nodiscard]] std::set<Place> places_of(const Track& track, const Object& object) const;
  void move_to(const std::set<Place>& places, TrackId id, Object& object, Events& events);
  void cross_lines(const Track& track, Object& object, Events& events);
  Json event_of(const char* kind, TrackId id, const Object& object);

  const Options options_;
  Tracker tracker_;
  std::map<TrackId, Object> objects_;
  std::uint64_t events_ = 0;
  std::deque<std::pair<std::uint64_t, Visit>> recent_leaves_;  // With the numbers of their events.
  bool has_changed_ = false;
  bool has_frames_ = false;
};

}  // namespace hyps::tracking

#include "common/vision/tracking/scene.hpp"

#include <algorithm>
#include <cstdlib>
#include <iterator>
#include <utility>

#include "common/vision/tracking/turning.hpp"

namespace hyps::tracking {
namespace {

using Kind = CameraEvent::Kind;

// Boxes jitter, so an object must be this far from a border, relative to its size.
constexpr double kZoneMargin = 0.25;
constexpr double kLineMargin = 0.15;
// Most false boxes score less, and so do the objects that a detector sees only now and then.
constexpr double kCertainScore = 0.5;
constexpr double kMaxMaskedS = 5;  // An object that passes a mask in this time does not leave.
constexpr std::size_t kMaxLabelBytes = 200;
constexpr std::size_t kMaxRecentLeaves = 1000;

Point in_pixels(Point fractions, Point image) {
  return {fractions.x * image.x, fractions.y * image.y};
}

// In pixels. It jitters less than the detections.
Box estimate_of(const Track& track, Point image) {
  return track.motion.box() * Point{image.y, image.y};
}

double distance_of(Point foot, const Line& line, Point image) {
  return signed_distance({in_pixels(line[0], image), in_pixels(line[1], image)},
                         in_pixels(foot, image));
}

// A long path loses every second point.
void extend(std::vector<Point>& path, const Box& box) {
  constexpr std::size_t kMaxPathPoints = 24;
  const Point foot{std::round(box.centre().x), std::round(box.y2)};
  if (!path.empty() &&
      std::hypot(foot.x - path.back().x, foot.y - path.back().y) < kZoneMargin * box.size()) {
    return;
  }
  if (path.size() == kMaxPathPoints) {
    for (std::size_t i = 1; i < kMaxPathPoints / 2; ++i) path[i] = path[2 * i];
    path.resize(kMaxPathPoints / 2);
  }
  path.push_back(foot);
}

// Rounding can leave a box without an area.
Box with_area(const Box& box) {
  constexpr double kMinSide = 0.1;
  return enclosing(box, {box.x1, box.y1, box.x1 + kMinSide, box.y1 + kMinSide});
}

// The tracker measures in image heights, so that a stream may change its resolution.
Observation observation_of(const Sighting& sighting, const std::string& label, const Rules& rules) {
  const double unit = sighting.picture.sides().y;
  return {.box = sighting.box ? with_area(*sighting.box) / Point{unit, unit} : Box{0, 0, 1, 1},
          .label = label.substr(0, kMaxLabelBytes),
          .score = sighting.score,
          .group = group_of(label),
          .is_wanted = is_wanted(rules, label),
          .is_class = !sighting.box};
}

}  // namespace

Scene::Update Scene::update(ImageResult result, double time_s, double skipped_s) {
  const bool has_boxes = result.is(ImageResult::Kind::boxes);
  std::set<TrackId> held;
  std::vector<Detection*> found;
  std::vector<Sighting> sightings;
  std::vector<Observation> observations;
  const auto is_in_mask = [&](const Detection& one) {
    return has_boxes && is_masked(rules(), foot_of(one.box, result.sides()), one.name());
  };
  for (Detection& one : result.detections) {
    if (one.reused) {
      held.insert(one.track);
    } else if (has_boxes || (result.is(ImageResult::Kind::classes) && found.empty())) {
      found.push_back(&one);
      sightings.push_back({one.probability.value_or(one.score_or_zero()),
                           has_boxes ? std::optional(with_area(one.box)) : std::nullopt,
                           result.picture.value_or(ImageSize()), result.times});
      observations.push_back(observation_of(sightings.back(), one.name(), rules()));
      observations.back().is_doubtful = has_boxes && rules().confirm > 1 &&
                                        one.score < kCertainScore && !threshold_of(rules(), one);
      observations.back().is_weak = !reaches_threshold(rules(), one) || is_in_mask(one);
    }
  }
  // A restored object that is gone has left by now, and not when the snapshot was taken.
  if (!std::exchange(has_frames_, true)) stamp_visible(result.times);
  if (has_boxes) tracker_.set_image({0, 0, result.sides().x / result.sides().y, 1});
  const std::vector<TrackId> ids = tracker_.update(observations, time_s, skipped_s, held);
  for (auto& [id, object] : objects_) {
    if (tracker_.gap_s() > Tracker::kMaxGapS || tracker_.has_turned()) {
      object.sides.clear();
      object.foot.reset();
    }
    if (held.contains(id)) object.latest.times = result.times;
  }
  for (std::size_t i = ids.size(); i-- > 0;) {  // The best box of a track comes last.
    if (ids[i] == 0) continue;
    const Track& track = *std::ranges::lower_bound(tracker_.tracks(), ids[i], {}, &Track::id);
    Object& object = objects_[track.id];
    object.masked_s =
        is_in_mask(*found[i]) ? object.masked_s.value_or(time_s) : std::optional<double>();
    if (object.masked_s) continue;
    object.latest = sightings[i];
    if (const auto& box = object.latest.box) {
      extend(object.path, *box);
      object.readings.add(found[i]->then, *box, object.latest.score, result.crops, time_s);
    }
    found[i]->track = track.id;
    if (track.is_confirmed) found[i]->track_label = track.label;
  }
  std::erase_if(result.detections, is_in_mask);
  for (Detection& one : result.detections) {
    const auto object = objects_.find(one.track);
    if (object == objects_.end()) continue;
    one.then = object->second.readings.best(object->second.latest.box.value_or(Box()));
  }
  return {std::move(result), reconcile()};
}

void Scene::forget_readings() {
  for (auto& [id, object] : objects_) object.readings = {};
}

Scene::Outlook Scene::outlook(double time_s) const {
  Outlook outlook;
  if (!has_frames_) return outlook;
  for (const Track& track : tracker_.tracks()) {
    const Object& object = objects_.at(track.id);
    if (!object.latest.box) continue;
    const auto [width, height] = object.latest.picture.sides();
    const Box expected = track.expected_box(time_s) / Point{width / height, 1};
    if (!track.is_confirmed || !track.is_stationary() || track.misses > 0) {
      outlook.unsettled.push_back(expected);
    }
    if (object.readings.suffice(*object.latest.box, time_s)) outlook.known.push_back(expected);
  }
  return outlook;
}

CameraEvents Scene::hold(const FrameTimes& times, double time_s) {
  if (!has_frames_) return {};
  stamp_visible(times);
  tracker_.hold(time_s);
  return reconcile();
}

void Scene::stamp_visible(const FrameTimes& times) {
  for (auto& [id, object] : objects_) {
    const auto track = std::ranges::lower_bound(tracker_.tracks(), id, {}, &Track::id);
    if (track != tracker_.tracks().end() && track->misses > 0) continue;
    object.latest.times = times;
  }
}

CameraEvents Scene::finish(bool all_leave) {
  CameraEvents events;
  for (auto& [id, object] : objects_) {  // Those from another view have no track.
    const auto track = std::ranges::find(tracker_.tracks(), id, &Track::id);
    if (all_leave || (track != tracker_.tracks().end() && track->misses > 0))
      end(id, object, events);
  }
  return events;
}

CameraEvents Scene::sleep() {
  tracker_.end_all_but_parked();
  return reconcile();
}

bool Scene::has_entered(TrackId id, const std::string& zone) const {
  return objects_.contains(id) && objects_.at(id).places.contains(zone);
}

// A recheck may find that something which travels has a wanted label after all.
bool Scene::causes_events(const Track& track) const {
  return track.winner().is_wanted || (track.has_travelled && !rules().recheck.empty());
}

CameraEvents Scene::reconcile() {
  CameraEvents events;
  for (auto at = objects_.begin(); at != objects_.end();) {
    const bool has_ended =
        !std::ranges::binary_search(tracker_.tracks(), at->first, {}, &Track::id);
    if (has_ended) end(at->first, at->second, events);
    at = has_ended ? objects_.erase(at) : std::next(at);
  }
  for (const Track& track : tracker_.tracks()) {
    Object& object = objects_[track.id];
    if (object.masked_s) {
      if (track.seen_s - *object.masked_s > kMaxMaskedS) move_to({}, track.id, object, events);
      object.foot.reset();
      continue;
    }
    if (track.is_confirmed) {
      if (object.label != track.label) {
        move_to({}, track.id, object, events);
        if (!object.label.empty()) object.readings.renew();  // Other second models may apply now.
      }
      object.label = track.label;
      const auto places = causes_events(track) ? places_of(track, object) : std::set<Place>();
      if (causes_events(track)) pass_zones(track, places, object, events);
      move_to(places, track.id, object, events);
      const std::string words = object.readings.words();
      if (!object.words && !words.empty()) object.words = words;
      if (!object.places.empty() && !words.empty() && words != object.words) {
        events.push_back(event_of(Kind::update, track.id, object));
      }
      object.may_cross = causes_events(track) && !track.is_stationary();
      const bool was_stationary = std::exchange(object.is_stationary, track.is_stationary());
      if (object.is_stationary && !was_stationary && !object.places.empty()) has_changed_ = true;
    }
    cross_lines(track, object, events);
    const Point image = object.latest.picture.sides();
    if (track.is_confirmed || !object.foot) object.foot = foot_of(estimate_of(track, image), image);
  }
  return events;
}

std::set<Scene::Place> Scene::places_of(const Track& track, Object& object) const {
  if (rules().zones.empty() || !object.latest.box) return {Place()};
  const Point image = object.latest.picture.sides();
  const Box box = estimate_of(track, image);
  const Point foot = foot_of(box, image);
  std::set<Place> places;
  for (const auto& [name, polygon] : rules().zones) {
    const bool has_entered = object.places.contains(name);
    bool is_inside = stands_in(polygon, foot);
    if (!is_inside && (has_entered || object.arrivals.contains(name))) {
      Polygon border = polygon;
      for (Point& point : border) point = in_pixels(point, image);
      is_inside = distance_to_border(border, in_pixels(foot, image)) < kZoneMargin * box.size();
    }
    if (!is_inside || !applies(rules(), name, track.label)) {
      object.arrivals.erase(name);
      continue;
    }
    const double arrived_s = object.arrivals.try_emplace(name, track.seen_s).first->second;
    // A restored object has no path until it is seen again, and may be gone.
    if (has_entered ||
        (!object.path.empty() && track.seen_s - arrived_s >= min_stay_s(rules(), name)))
      places.insert(name);
  }
  return places;
}

// A step can carry an object through a zone in which no frame shows it.
void Scene::pass_zones(const Track& track, const std::set<Place>& next, Object& object,
                       CameraEvents& events) {
  if (!object.foot || !object.latest.box) return;
  const Point image = object.latest.picture.sides();
  const Box box = estimate_of(track, image);
  const Line step{*object.foot, foot_of(box, image)};
  const Point way = in_pixels({step[1].x - step[0].x, step[1].y - step[0].y}, image);
  if (std::hypot(way.x, way.y) < kZoneMargin * box.size()) return;
  std::set<Place> passed;
  for (const auto& [name, polygon] : rules().zones) {
    if (!object.places.contains(name) && !next.contains(name) && crosses(polygon, step) &&
        min_stay_s(rules(), name) == 0 && applies(rules(), name, track.label))
      passed.insert(name);
  }
  if (passed.empty()) return;
  std::ranges::set_intersection(object.places, next, std::inserter(passed, passed.end()));
  move_to(passed, track.id, object, events);
}

void Scene::move_to(const std::set<Place>& places, TrackId id, Object& object,
                    CameraEvents& events) {
  const auto announce = [&](Kind kind, const auto& these, const auto& except) {
    for (const Place& place : these) {
      if (except.contains(place)) continue;
      events.push_back(event_of(kind, id, object));
      events.back().zone = place;
      if (kind == Kind::leave && object.path.size() > 1) events.back().path = object.path;
    }
  };
  announce(Kind::leave, object.places, places);
  for (const Place& place : object.places) {
    if (!places.contains(place))
      recent_leaves_.emplace_back(events_, Visit{id, object.label, place});
  }
  while (recent_leaves_.size() > kMaxRecentLeaves) recent_leaves_.pop_front();
  announce(Kind::enter, places, object.places);
  object.places = places;
}

// An unconfirmed track keeps its first side, so that an early crossing counts once it is confirmed.
void Scene::cross_lines(const Track& track, Object& object, CameraEvents& events) {
  if (rules().lines.empty() || !object.latest.box || track.misses > 0) return;
  const Point image = object.latest.picture.sides();
  const Box box = estimate_of(track, image);
  const Point foot = foot_of(box, image);
  for (const auto& [name, line] : rules().lines) {
    if (std::abs(distance_of(foot, line, image)) < kLineMargin * box.size()) continue;
    Side& side = object.sides.try_emplace(name, Side{foot}).first->second;
    if (track.is_confirmed && causes_events(track)) {
      step_to(foot, name, track.id, object, events);
    } else if (!intersect(line, {side.foot, foot})) {
      side.early.reset();
    } else if (!side.early) {
      side.early = object.latest;
    }
  }
}

void Scene::step_to(Point foot, const std::string& line, TrackId id, Object& object,
                    CameraEvents& events) {
  const Line& ends = rules().lines.at(line);
  const Side before = std::exchange(object.sides.at(line), {foot});
  if (!intersect(ends, {before.foot, foot}) || !applies(rules(), line, object.label)) return;
  CameraEvent& event = events.emplace_back(event_of(Kind::cross, id, object));
  event.sighting = before.early.value_or(object.latest);
  event.line = line;
  event.direction = direction_of(ends, distance_of(foot, ends, object.latest.picture.sides()) > 0);
}

// A moving object that was last seen just beyond a line can no longer jitter back.
void Scene::end(TrackId id, Object& object, CameraEvents& events) {
  for (const auto& [line, side] : object.sides) {
    if (object.may_cross && object.foot) step_to(*object.foot, line, id, object, events);
  }
  move_to({}, id, object, events);
}

CameraEvent Scene::event_of(Kind kind, TrackId id, Object& object) {
  has_changed_ = true;
  if (kind == Kind::enter || kind == Kind::update) object.words = object.readings.words();
  return {.kind = kind,
          .id = options_.id_prefix + std::to_string(++events_),
          .track = id,
          .label = object.label,
          .sighting = object.latest,
          .then = object.readings.best(object.latest.box.value_or(Box()))};
}

SceneSnapshot Scene::snapshot() const {
  SceneSnapshot snapshot{options_.view, tracker_.next_id()};
  for (const auto& [id, object] : objects_) {
    if (object.places.empty()) continue;
    snapshot.objects.push_back({id,
                                object.label,
                                object.latest,
                                object.is_stationary,
                                {object.places.begin(), object.places.end()}});
  }
  return snapshot;
}

void Scene::restore(const SceneSnapshot& snapshot) {
  for (const auto& [id, label, latest, is_stationary, zones, recheck] : snapshot.objects) {
    objects_[id] = {latest, label, {zones.begin(), zones.end()}, {}, is_stationary};
    tracker_.skip_past(id);
  }
  tracker_.skip_past(std::max(snapshot.next_track, TrackId{1}) - 1);
  if (snapshot.view != options_.view) return;
  for (const auto& [id, object] : objects_) {
    tracker_.restore(id, observation_of(object.latest, object.label, rules()),
                     object.is_stationary);
  }
}

// Returns 0 for an event of another Scene.
std::uint64_t Scene::own_number_of(const CameraEvent& event) const {
  if (!event.id.starts_with(options_.id_prefix)) return 0;
  return std::strtoull(&event.id[options_.id_prefix.size()], nullptr, 10);
}

CameraEvents Scene::close_abandoned(const CameraEvents& history) {
  std::uint64_t stored = 0;
  for (const CameraEvent& event : history) stored = std::max(stored, own_number_of(event));
  std::set<Visit> handled;
  for (const auto& [number, visit] : recent_leaves_) {
    if (number > stored) handled.insert(visit);  // The event is on its way to the history.
  }
  for (const auto& [id, object] : objects_) {
    for (const Place& place : object.places) handled.insert({id, object.label, place});
  }
  CameraEvents events;
  for (const CameraEvent& event : history) {
    tracker_.skip_past(event.track);
    if (event.kind != Kind::enter && event.kind != Kind::leave) continue;
    const bool is_latest = handled.insert({event.track, event.label, event.zone}).second;
    if (!is_latest || event.kind != Kind::enter || own_number_of(event) != 0) continue;
    Object object{event.sighting, event.label, {event.zone}, {}};
    move_to({}, event.track, object, events);
  }
  return events;
}

}  // namespace hyps::tracking

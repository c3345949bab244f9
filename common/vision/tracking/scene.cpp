#include "common/vision/tracking/scene.hpp"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "common/base/json.hpp"

namespace hyps::tracking {
namespace {

using Json = nlohmann::json;

// Boxes jitter, so an object must be this far from a border, relative to its size.
constexpr double kZoneMargin = 0.25;
constexpr double kLineMargin = 0.15;
// After a longer gap, an object on the other side of a line may well be another one.
constexpr double kMaxCrossingGapS = 5;
constexpr std::size_t kMaxLabelBytes = 200;
constexpr std::size_t kMaxRecentLeaves = 1000;

std::string name_of(const Json& found) {
  const std::string label = found.value("label", "");
  return label.empty() ? found.value("id", Json(0)).dump() : label.substr(0, kMaxLabelBytes);
}

Point in_pixels(const Point& fractions, const Point& image) {
  return {fractions[0] * image[0], fractions[1] * image[1]};
}

// In pixels. It jitters less than the detections.
Box estimate_of(const Track& track, const Point& image) {
  const Box box = track.motion.box();
  return {box.x1 * image[1], box.y1 * image[1], box.x2 * image[1], box.y2 * image[1]};
}

const char* direction_of(const Line& line, bool ends_on_the_right) {
  const double across = line[1][0] - line[0][0];
  const double down = line[1][1] - line[0][1];
  if (std::abs(down) > std::abs(across)) return (down > 0) == ends_on_the_right ? "left" : "right";
  return (across > 0) == ends_on_the_right ? "down" : "up";
}

}  // namespace

Scene::Sighting Scene::sighting_of(const Json& found, const Json& result) {
  Sighting sighting;
  // A model can return NaN, which a result has as null.
  if (const auto score = found.find("score"); score != found.end() && score->is_number()) {
    score->get_to(sighting.score);
  }
  if (const auto box = found.find("box"); box != found.end()) {
    // Rounding can leave a box without an area.
    constexpr double kMinSide = 0.1;
    const auto [x1, y1, x2, y2] = box->get<std::array<double, 4>>();
    sighting.box = {x1, y1, std::max(x2, x1 + kMinSide), std::max(y2, y1 + kMinSide)};
    sighting.image = {std::max(result.at("picture").at("width").get<double>(), 1.0),
                      std::max(result.at("picture").at("height").get<double>(), 1.0)};
  }
  if (result.contains("time_s")) sighting.time_s = result["time_s"].get<double>();
  if (result.contains("captured_unix_ms")) {
    sighting.captured_unix_ms = result["captured_unix_ms"].get<std::int64_t>();
  }
  return sighting;
}

Json Scene::json_of(const Sighting& sighting) {
  Json json{{"score", sighting.score}};
  if (const auto& box = sighting.box) {
    json["box"] = {box->x1, box->y1, box->x2, box->y2};
    json["picture"] = {{"width", std::llround(sighting.image[0])},
                       {"height", std::llround(sighting.image[1])}};
  }
  if (sighting.time_s) json["time_s"] = *sighting.time_s;
  if (sighting.captured_unix_ms) json["captured_unix_ms"] = *sighting.captured_unix_ms;
  return json;
}

// The tracker measures in image heights, so that a stream may change its resolution.
Detection Scene::detection_of(const Sighting& sighting, std::string label) {
  const Box box = sighting.box.value_or(Box{0, 0, 1, 1});
  const double unit = sighting.image[1];
  return {.box = {box.x1 / unit, box.y1 / unit, box.x2 / unit, box.y2 / unit},
          .label = std::move(label),
          .score = sighting.score,
          .is_class = !sighting.box};
}

Scene::Events Scene::update(Json& result, double time_s, double skipped_s) {
  std::vector<Json*> found;
  std::set<TrackId> held;
  if (result.contains("detections")) {
    for (Json& one : result["detections"]) {
      if (one.contains("reused")) {
        held.insert(one.value("track", TrackId{0}));
      } else {
        found.push_back(&one);
      }
    }
  } else if (result.contains("top") && !result["top"].empty()) {
    found.push_back(&result["top"].at(0));
  }
  const Sighting frame = sighting_of(Json::object(), result);
  const Json crops = result.contains("crops") ? result["crops"] : Json();
  std::vector<Sighting> sightings;
  std::vector<Detection> detections;
  for (const Json* one : found) {
    sightings.push_back(sighting_of(*one, result));
    detections.push_back(detection_of(sightings.back(), name_of(*one)));
    detections.back().is_weak = options_.is_weak && options_.is_weak(*one);
  }
  // A restored object that is gone has left by now, and not when the snapshot was taken.
  if (!has_frames_) stamp_visible(result);
  has_frames_ = true;
  const std::vector<TrackId> ids = tracker_.update(detections, time_s, skipped_s, held);
  if (tracker_.gap_s() > kMaxCrossingGapS) {
    for (auto& [id, object] : objects_) object.sides.clear();
  }
  for (std::size_t i = ids.size(); i-- > 0;) {  // The best box of a track comes last.
    if (ids[i] == 0) continue;
    const Track& track = *std::ranges::lower_bound(tracker_.tracks(), ids[i], {}, &Track::id);
    Object& object = objects_[track.id];
    object.latest = sightings[i];
    if (const auto& box = object.latest.box; box && found[i]->contains("then")) {
      object.readings.add((*found[i])["then"], *box, object.latest.score, crops);
    }
    (*found[i])["track"] = track.id;
    if (track.is_confirmed) (*found[i])["track_label"] = track.label;
  }
  for (auto& [id, object] : objects_) {
    if (!held.contains(id)) continue;
    object.latest.time_s = frame.time_s;
    object.latest.captured_unix_ms = frame.captured_unix_ms;
  }
  show_readings(result);
  return reconcile();
}

void Scene::show_readings(Json& result) const {
  if (!result.contains("detections")) return;
  for (Json& found : result["detections"]) {
    const auto object = objects_.find(found.value("track", TrackId{0}));
    if (object == objects_.end()) continue;
    Json then = object->second.readings.best(object->second.latest.box.value_or(Box()));
    found.erase("then");
    if (!then.is_null()) found["then"] = std::move(then);
  }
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
    const double aspect = object.latest.image[0] / object.latest.image[1];
    const Box box = track.expected_box(time_s);
    const Box expected{box.x1 / aspect, box.y1, box.x2 / aspect, box.y2};
    if (!track.is_confirmed || !track.is_stationary() || track.misses > 0) {
      outlook.unsettled.push_back(expected);
    }
    if (object.readings.suffice(*object.latest.box)) outlook.known.push_back(expected);
  }
  return outlook;
}

Scene::Events Scene::hold(const Json& result, double time_s) {
  if (!has_frames_) return {};
  stamp_visible(result);
  tracker_.hold(time_s);
  return reconcile();
}

void Scene::stamp_visible(const Json& result) {
  const Sighting frame = sighting_of(Json::object(), result);
  for (auto& [id, object] : objects_) {
    const auto track = std::ranges::lower_bound(tracker_.tracks(), id, {}, &Track::id);
    if (track != tracker_.tracks().end() && track->misses > 0) continue;
    object.latest.time_s = frame.time_s;
    object.latest.captured_unix_ms = frame.captured_unix_ms;
  }
}

Scene::Events Scene::finish() {
  Events events;
  for (const Track& track : tracker_.tracks()) {
    if (track.misses > 0) move_to({}, track.id, objects_[track.id], events);
  }
  return events;
}

Scene::Events Scene::reconcile() {
  Events events;
  for (auto at = objects_.begin(); at != objects_.end();) {
    const bool has_ended =
        !std::ranges::binary_search(tracker_.tracks(), at->first, {}, &Track::id);
    if (has_ended) move_to({}, at->first, at->second, events);
    at = has_ended ? objects_.erase(at) : std::next(at);
  }
  for (const Track& track : tracker_.tracks()) {
    Object& object = objects_[track.id];
    if (track.is_confirmed) {
      if (object.label != track.label) {
        move_to({}, track.id, object, events);
        if (!object.label.empty()) object.readings.renew();  // Other second models may apply now.
      }
      object.label = track.label;
      move_to(places_of(track, object), track.id, object, events);
      const bool was_stationary = std::exchange(object.is_stationary, track.is_stationary());
      if (object.is_stationary && !was_stationary && !object.places.empty()) has_changed_ = true;
    }
    cross_lines(track, object, events);
  }
  return events;
}

std::set<Scene::Place> Scene::places_of(const Track& track, const Object& object) const {
  if (options_.zones.empty() || !object.latest.box) return {Place()};
  const Point& image = object.latest.image;
  const Box box = estimate_of(track, image);
  const Point foot = foot_of(box, image[0], image[1]);
  std::set<Place> places;
  for (const auto& [name, polygon] : options_.zones) {
    if (encloses(polygon, foot)) {
      places.insert(name);
    } else if (object.places.contains(name)) {
      Polygon border = polygon;
      for (Point& point : border) point = in_pixels(point, image);
      const double distance = distance_to_border(border, in_pixels(foot, image));
      if (distance < kZoneMargin * box.size()) places.insert(name);
    }
  }
  return places;
}

void Scene::move_to(const std::set<Place>& places, TrackId id, Object& object, Events& events) {
  const auto announce = [&](const char* kind, const auto& these, const auto& except) {
    for (const Place& place : these) {
      if (except.contains(place)) continue;
      events.push_back(event_of(kind, id, object));
      if (place) events.back()["zone"] = *place;
    }
  };
  announce("leave", object.places, places);
  for (const Place& place : object.places) {
    if (!places.contains(place))
      recent_leaves_.emplace_back(events_, Visit{id, object.label, place});
  }
  while (recent_leaves_.size() > kMaxRecentLeaves) recent_leaves_.pop_front();
  announce("enter", places, object.places);
  object.places = places;
}

// An unconfirmed track keeps its first side, so that an early crossing counts once it is confirmed.
void Scene::cross_lines(const Track& track, Object& object, Events& events) {
  if (options_.lines.empty() || !object.latest.box || track.misses > 0) return;
  const Point& image = object.latest.image;
  const Box box = estimate_of(track, image);
  const Point foot = foot_of(box, image[0], image[1]);
  for (const auto& [name, line] : options_.lines) {
    const double distance = signed_distance({in_pixels(line[0], image), in_pixels(line[1], image)},
                                            in_pixels(foot, image));
    if (std::abs(distance) < kLineMargin * box.size()) continue;
    Point& side = object.sides.try_emplace(name, foot).first->second;
    if (!track.is_confirmed) continue;
    const Line path{std::exchange(side, foot), foot};
    if ((signed_distance(line, path[0]) > 0) == (distance > 0)) continue;
    if (signed_distance(path, line[0]) * signed_distance(path, line[1]) > 0) continue;
    events.push_back(event_of("cross", track.id, object));
    events.back().update({{"line", name}, {"direction", direction_of(line, distance > 0)}});
  }
}

Json Scene::event_of(const char* kind, TrackId id, const Object& object) {
  has_changed_ = true;
  Json event = json_of(object.latest);
  event.update({{"event", kind},
                {"id", options_.id_prefix + std::to_string(++events_)},
                {"track", id},
                {"label", object.label}});
  if (Json then = object.readings.best(object.latest.box.value_or(Box())); !then.is_null()) {
    event["then"] = std::move(then);
  }
  return event;
}

Scene::Counts Scene::counts(const std::optional<std::string>& zone) const {
  Counts counts;
  for (const auto& [id, object] : objects_) {
    if (zone ? object.places.contains(zone) : !object.places.empty()) ++counts[object.label];
  }
  return counts;
}

std::optional<std::string> Scene::take_snapshot() {
  if (!std::exchange(has_changed_, false)) return std::nullopt;
  Json objects = Json::array();
  for (const auto& [id, object] : objects_) {
    if (object.places.empty()) continue;
    Json& json = objects.emplace_back(json_of(object.latest));
    json.update({{"track", id}, {"label", object.label}, {"stationary", object.is_stationary}});
    for (const Place& place : object.places) json["zones"].push_back(place ? Json(*place) : Json());
  }
  const Json snapshot{
      {"view", options_.view}, {"next_track", tracker_.next_id()}, {"objects", std::move(objects)}};
  return snapshot.dump(-1, ' ', false, Json::error_handler_t::replace);
}

void Scene::restore(const std::string& snapshot) {
  try {
    const Json json = parse_json(snapshot);
    Tracker tracker(options_.confirm, std::max(json.at("next_track").get<TrackId>(), TrackId{1}));
    std::map<TrackId, Object> objects;
    for (const Json& one : json.at("objects")) {
      Object& object = objects[one.at("track").get<TrackId>()];
      object = {sighting_of(one, one), one.at("label"), {}, {}, one.at("stationary")};
      for (const Json& zone : one.at("zones")) {
        object.places.insert(zone.is_null() ? Place() : Place(zone.get<std::string>()));
      }
    }
    for (const auto& [id, object] : objects) {
      tracker.restore(id, detection_of(object.latest, object.label), object.is_stationary);
    }
    if (json.at("view") != options_.view) tracker = Tracker(options_.confirm, tracker.next_id());
    tracker_ = std::move(tracker);
    objects_ = std::move(objects);
  } catch (const Json::exception&) {
    return;  // Its objects are then announced again.
  }
}

Scene::Visit Scene::visit_of(const Json& event) {
  return {event.at("track").get<TrackId>(), event.at("label").get<std::string>(),
          event.contains("zone") ? Place(event["zone"].get<std::string>()) : Place()};
}

// Returns 0 for an event of another Scene.
std::uint64_t Scene::own_number_of(const Json& event) const {
  const std::string id = event.at("id");
  if (!id.starts_with(options_.id_prefix)) return 0;
  return std::strtoull(&id[options_.id_prefix.size()], nullptr, 10);
}

Scene::Events Scene::close_abandoned(const Json& history) {
  std::uint64_t stored = 0;
  for (const Json& event : history) stored = std::max(stored, own_number_of(event));
  std::set<Visit> handled;
  for (const auto& [number, visit] : recent_leaves_) {
    if (number > stored) handled.insert(visit);  // The event is on its way to the history.
  }
  for (const auto& [id, object] : objects_) {
    for (const Place& place : object.places) handled.insert({id, object.label, place});
  }
  TrackId highest = 0;
  std::map<Visit, Sighting> abandoned;
  for (const Json& event : history) {
    const Visit visit = visit_of(event);
    highest = std::max(highest, std::get<TrackId>(visit));
    if (event.at("event") == "cross" || !handled.insert(visit).second) continue;
    if (event["event"] == "enter" && own_number_of(event) == 0) {
      abandoned[visit] = sighting_of(event, event);
    }
  }
  tracker_.skip_past(highest);
  Events events;
  for (const auto& [visit, sighting] : abandoned) {
    const auto& [id, label, place] = visit;
    Object object{sighting, label, {place}, {}};
    move_to({}, id, object, events);
  }
  return events;
}

}  // namespace hyps::tracking

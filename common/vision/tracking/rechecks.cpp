#include "common/vision/tracking/rechecks.hpp"

#include <algorithm>
#include <cmath>
#include <utility>

namespace hyps::tracking {
namespace {

using Kind = CameraEvent::Kind;
using Verdict = Recheck::Verdict;

constexpr int kMaxLooks = 3;  // Before a decision.
constexpr double kSameViewIou = 0.6;
constexpr double kNewViewIou = 0.4;
constexpr double kSameRejectionIou = 0.7;
constexpr double kMaxPauseS = 60;  // Between two looks at a rejected object that moves.
constexpr double kMaxHeldS = 60;   // For its events.
constexpr double kMemoryS = 600;   // For rejections and the rate.
constexpr std::size_t kMaxRejections = 100;
constexpr std::size_t kMaxDelays = 21;
constexpr std::size_t kMaxEventsInSnapshot = 200;

bool is_alike(const std::string& a, const std::string& b) {
  return a == b || (group_of(a) == Group::vehicle && group_of(b) == Group::vehicle);
}

Box box_of(const Sighting& sighting) { return sighting.box.value_or(Box()); }

// Large objects that the image's edge does not cut are the easiest to recognise.
double quality_of(const Sighting& sighting) {
  const Box box = box_of(sighting);
  const auto [width, height] = sighting.picture.sides();
  const double margin = std::min({box.x1, box.y1, width - box.x2, height - box.y2});
  return box.size() * (margin < 0.02 * box.size() ? 0.5 : 1);
}

// A part of the frame's own shape, so that the model distorts neither. A later look is closer.
std::optional<Box> area_around(const Sighting& sighting, int looks) {
  constexpr double kMinSide = 160;
  const Box box = box_of(sighting);
  const auto [width, height] = sighting.picture.sides();
  const double side = std::max((looks == 0 ? 24 : 8) * box.size(), kMinSide);
  const double share = std::max(
      {side / std::max(width, height), 2 * box.width() / width, 2 * box.height() / height});
  if (share > 0.7) return std::nullopt;
  const Point sides{std::ceil(share * width), std::ceil(share * height)};
  const double x = std::clamp(std::round(box.centre().x - sides.x / 2), 0.0, width - sides.x);
  const double y = std::clamp(std::round(box.centre().y - sides.y / 2), 0.0, height - sides.y);
  return Box{x, y, x + sides.x, y + sides.y};
}

bool shows(const std::optional<Box>& area, const Box& box) {
  return !area || intersection(*area, box).area() > 0.99 * box.area();
}

// Keeps only what still matters if a rejected object turns out to be real.
void forget_old_events(auto& held, double before_s) {
  for (std::size_t i = 0; i < held.size() && held[i].time_s < before_s;) {
    const auto at = held.begin() + static_cast<std::ptrdiff_t>(i);
    if (at->event.kind == Kind::enter) {
      ++i;
      continue;
    }
    const auto is_its_enter = [zone = at->event.zone](const auto& one) {
      return one.event.zone == zone;
    };
    const bool is_leave = at->event.kind == Kind::leave;
    const auto end = held.erase(at);
    const auto enter = is_leave ? std::find_if(held.begin(), end, is_its_enter) : end;
    if (enter == end) continue;
    held.erase(enter);
    --i;
  }
}

}  // namespace

// ---- Frames -------------------------------------------------------------------------------------

void Rechecks::follow(const std::vector<Track>& tracks) {
  for (auto& [id, object] : objects_) object.is_tracked = false;
  for (const Track& track : tracks) {
    Object& object = objects_[track.id];
    const Point now = track.latest.box.centre();
    const double way = std::hypot(now.x - track.origin.x, now.y - track.origin.y);
    object.is_tracked = true;
    object.moves = object.moves || way > track.latest.box.size() / 2;
    const bool is_new = !is_alike(object.detected, track.label) && is_wanted(rules_, track.label);
    object.detected = track.label;
    if (is_new && object.state == Object::State::rejected) start_over(object);
  }
}

void Rechecks::start_over(Object& object) {
  Object renewed;
  renewed.detected = object.detected;
  renewed.moves = object.moves;
  renewed.held = std::move(object.held);
  renewed.views = std::move(object.views);
  object = std::move(renewed);
}

void Rechecks::add_view(const ImageResult& tracked, Blob jpeg, double time_s) {
  if (!tracked.is(ImageResult::Kind::boxes) || !tracked.picture) return;
  const auto view = std::make_shared<View>(View{std::move(jpeg), time_s, {}});
  for (const Detection& found : tracked.detections) {
    if (found.track == 0 || found.box.area() == 0) continue;
    view->objects.try_emplace(
        found.track, Sighting{found.score_or_zero(), found.box, *tracked.picture, tracked.times});
  }
  for (const auto& entry : view->objects) {
    const auto object = objects_.find(entry.first);
    if (object == objects_.end() || object->second.state == Object::State::announced) continue;
    const auto sighting_in = [&](const SharedView& one) { return one->objects.at(entry.first); };
    const auto quality = [&](const SharedView& one) { return quality_of(sighting_in(one)); };
    std::vector<SharedView>& views = object->second.views;
    // A newer view of the same place is more likely to serve other objects too.
    const bool is_similar = !views.empty() && iou(box_of(sighting_in(views.back())),
                                                  box_of(entry.second)) > kSameViewIou;
    if (is_similar && quality(view) < 0.75 * quality(views.back())) continue;
    if (is_similar) views.pop_back();
    if (views.size() == kMaxLooks) views.erase(std::ranges::min_element(views, {}, quality));
    views.push_back(view);
  }
}

void Rechecks::hold(CameraEvents events, double time_s) {
  std::map<TrackId, CameraEvents> by_track;
  for (CameraEvent& event : events) by_track[event.track].push_back(std::move(event));
  for (auto& [id, own] : by_track) {
    Object& object = objects_[id];
    relabel(object, own);
    for (CameraEvent& event : own) object.held.push_back({std::move(event), time_s});
  }
}

// When the detector changes its mind, the scene lets the object leave and enter again. That matters
// only if the track may have passed to another object.
void Rechecks::relabel(Object& object, CameraEvents& events) {
  const auto is_enter = [](const CameraEvent& event) { return event.kind == Kind::enter; };
  const auto first_enter = std::ranges::find_if(events, is_enter);
  if (first_enter == events.end() || first_enter->label == events.front().label) return;
  const bool is_checked = object.recheck && object.recheck->verdict != Verdict::unchecked;
  const bool stays = is_alike(object.detected, object.label) ||
                     (is_checked && group_of(object.detected) == Group::none);
  if (object.state == Object::State::announced && !stays) {
    for (auto leave = events.begin(); leave != first_enter; ++leave) {
      leave->label = object.label;
      leave->recheck = object.recheck;
      released_.push_back(*leave);
    }
    events.erase(events.begin(), first_enter);
    return start_over(object);
  }
  CameraEvents kept(events.begin(), first_enter);
  for (auto event = first_enter; event != events.end(); ++event) {
    const auto is_undone = [&](const CameraEvent& leave) {
      return is_enter(*event) && leave.kind == Kind::leave && leave.zone == event->zone;
    };
    if (std::erase_if(kept, is_undone) == 0) kept.push_back(*event);
  }
  events = std::move(kept);
}

// ---- Decisions ----------------------------------------------------------------------------------

CameraEvents Rechecks::release(double now_s) {
  if (request_ && now_s - job_times_.back() > rules_.recheck_timeout_s) {
    request_.reset();
    failure_ = "no result in time; raise --recheck-timeout, or add workers";
  }
  for (auto& [id, object] : objects_) {
    if (object.held.empty()) continue;
    if (object.state != Object::State::announced) decide(id, object, now_s);
    if (object.state == Object::State::rejected) forget_old_events(object.held, now_s - kMaxHeldS);
    if (object.state != Object::State::announced) continue;
    for (Held& held : std::exchange(object.held, {})) {
      held.event.label = object.label;
      held.event.recheck = object.recheck;
      released_.push_back(std::move(held.event));
    }
  }
  std::erase_if(objects_, [this](const auto& entry) {
    const Object& object = entry.second;
    if (object.is_tracked) return false;
    return object.held.empty() ||
           (object.state == Object::State::rejected && !is_being_judged(entry.first));
  });
  return std::exchange(released_, {});
}

// Something that moves is rarely a phone or a suitcase, so such an opinion needs further looks.
bool Rechecks::is_convincing(const Object& object) const {
  if (!object.opinion) return false;
  const std::string& label = object.opinion->label;
  return !label.empty() && is_wanted(rules_, label) &&
         !(object.moves && group_of(label) == Group::none);
}

bool Rechecks::is_being_judged(TrackId id) const { return request_ && asked_.contains(id); }

bool Rechecks::wants_look(TrackId id, const Object& object, double now_s) const {
  if (object.held.empty() || object.state == Object::State::announced || !problem_.empty()) {
    return false;
  }
  // It is a real object, but of a kind that nobody has asked for.
  if (object.opinion && group_of(object.opinion->label) != Group::none) return false;
  if (object.state == Object::State::undecided) {
    const int looks = object.moves ? kMaxLooks : group_of(object.detected) != Group::none ? 2 : 1;
    return object.looks < looks && object.failure.empty();
  }
  if (object.views.empty()) return false;
  if (!object.judged) return true;
  const double pause_s = std::min(std::exp2(object.looks), kMaxPauseS);
  return now_s - object.judged->time_s >= pause_s &&
         iou(box_of(object.views.back()->objects.at(id)), box_of(object.judged->objects.at(id))) <
             kNewViewIou;
}

void Rechecks::decide(TrackId id, Object& object, double now_s) {
  const double since_s = object.waiting_since_s.value_or(now_s);
  object.waiting_since_s = since_s;
  if (is_convincing(object)) return announce(object, "", now_s);
  if (object.state == Object::State::rejected || repeats_rejection(id, object, now_s)) return;
  const bool is_asked_for = is_wanted(rules_, object.detected);
  if (is_asked_for && !labels_.is_known(object.detected)) {
    return announce(object, "the model has no such label", now_s);
  }
  const bool wants_more = wants_look(id, object, now_s);
  const bool is_under_way = is_being_judged(id) || (wants_more && !object.views.empty());
  const bool can_wait = is_under_way || (wants_more && object.is_tracked);
  if (can_wait && now_s - since_s < rules_.recheck_timeout_s) return;
  // One look that has found nothing rejects no object that should have had another.
  const bool is_cut_short = is_under_way || !object.failure.empty() || !problem_.empty();
  if (!object.opinion || (is_cut_short && object.opinion->label.empty())) {
    if (!is_asked_for) return reject(id, object, now_s);
    ++totals_.late;
    const std::string& why = problem_.empty() ? object.failure : problem_;
    return announce(object, why.empty() ? "no result in time" : why, now_s);
  }
  const std::string& seen = object.opinion->label;
  if (!seen.empty() && object.moves && group_of(seen) == Group::none && is_asked_for &&
      group_of(object.detected) != Group::none) {
    return announce(object, "the model calls this moving object '" + seen + "'", now_s);
  }
  if (!seen.empty() && is_wanted(rules_, seen)) return announce(object, "", now_s);
  reject(id, object, now_s);
}

// With a reason, the object is unchecked.
void Rechecks::announce(Object& object, std::string reason, double now_s) {
  Recheck recheck{rules_.recheck};
  object.label = object.detected;
  if (reason.empty() && object.opinion) {
    object.label = object.opinion->label;
    recheck.verdict = object.label == object.detected ? Verdict::confirmed : Verdict::corrected;
    recheck.score = object.opinion->score;
    if (object.label != object.detected) recheck.detected = object.detected;
    ++totals_.confirmed;
  }
  recheck.reason = std::move(reason);
  if (object.state == Object::State::undecided) {
    delays_.push_back(now_s - object.waiting_since_s.value_or(now_s));
    if (delays_.size() > kMaxDelays) delays_.pop_front();
  }
  for (Held& held : object.held) {
    if (object.state != Object::State::rejected || held.time_s >= now_s - kMaxHeldS) break;
    if (!object.judged) break;
    held.event.sighting = object.judged->objects.at(held.event.track);
    held.event.jpeg = object.judged->jpeg;
  }
  object.state = Object::State::announced;
  object.recheck = std::move(recheck);
  object.views.clear();
  object.judged.reset();
}

// Only an object that would have been reported without the recheck is recorded.
void Rechecks::reject(TrackId id, Object& object, double now_s) {
  object.state = Object::State::rejected;
  if (!object.opinion || !object.judged || !is_wanted(rules_, object.detected)) return;
  const Sighting& sighting = object.judged->objects.at(id);
  Recheck recheck{rules_.recheck, Verdict::rejected};
  if (!object.opinion->label.empty()) {
    recheck.score = object.opinion->score;
    recheck.reason = "the model calls it '" + object.opinion->label + "'";
  }
  released_.push_back({.kind = Kind::reject,
                       .id = object.held.front().event.id + "r",
                       .track = id,
                       .label = object.detected,
                       .sighting = sighting,
                       .recheck = std::move(recheck),
                       .jpeg = object.judged->jpeg});
  ++totals_.rejected;
  if (object.moves) return;
  rejections_.push_back({object.detected, box_of(sighting), now_s});
  if (rejections_.size() > kMaxRejections) rejections_.pop_front();
}

// A false box that comes and goes would otherwise cost a job each time. A person gets several
// chances.
bool Rechecks::repeats_rejection(TrackId id, Object& object, double now_s) {
  if (object.moves || object.looks > 0 || object.views.empty()) return false;
  const Box box = box_of(object.views.back()->objects.at(id));
  const auto is_the_same = [&](const Rejection& earlier) {
    return now_s - earlier.time_s < kMemoryS && earlier.label == object.detected &&
           iou(earlier.box, box) > kSameRejectionIou;
  };
  const int needed = group_of(object.detected) == Group::none ? 1 : kMaxLooks;
  if (std::ranges::count_if(rejections_, is_the_same) < needed) return false;
  object.state = Object::State::rejected;
  object.judged = object.views.back();
  return true;
}

// ---- Jobs ---------------------------------------------------------------------------------------

const std::optional<Rechecks::Request>& Rechecks::request(double now_s) {
  if (request_) return request_;
  // Wanted labels go first, and first looks before further ones.
  std::optional<std::tuple<bool, int, double, TrackId>> first;
  for (const auto& [id, object] : objects_) {
    if (object.views.empty() || !wants_look(id, object, now_s)) continue;
    const int round = object.state == Object::State::rejected ? kMaxLooks : object.looks;
    const std::tuple place{!is_wanted(rules_, object.detected), round, object.held.front().time_s,
                           id};
    first = std::min(first.value_or(place), place);
  }
  if (!first) return request_;
  const TrackId id = std::get<TrackId>(*first);
  start(id, best_view(id, objects_.at(id)), now_s);
  return request_;
}

// The one that serves the most objects, and among those the clearest.
Rechecks::SharedView Rechecks::best_view(TrackId id, const Object& object) const {
  if (object.state == Object::State::rejected) return object.views.back();
  return *std::ranges::max_element(object.views, {}, [&](const SharedView& view) {
    const auto waits = [&](const auto& entry) {
      const Object& other = entry.second;
      return !other.held.empty() && other.looks == 0 && std::ranges::count(other.views, view) > 0;
    };
    return std::pair(std::ranges::count_if(objects_, waits), quality_of(view->objects.at(id)));
  });
}

void Rechecks::start(TrackId id, const SharedView& view, double now_s) {
  sent_view_ = view;
  const auto area = area_around(view->objects.at(id), objects_.at(id).looks);
  request_ = {++jobs_, view->jpeg, area};
  asked_.clear();
  for (const auto& [other_id, sighting] : sent_view_->objects) {
    const auto other = objects_.find(other_id);
    if (other == objects_.end() || !wants_look(other_id, other->second, now_s)) continue;
    // An object that needs a closer look gets its own.
    const bool is_served =
        shows(area, box_of(sighting)) && (area || !area_around(sighting, other->second.looks));
    if ((other_id != id && !is_served) || std::erase(other->second.views, sent_view_) == 0)
      continue;
    asked_.insert(other_id);
    other->second.judged = sent_view_;
    ++other->second.looks;
  }
  job_times_.push_back(now_s);
  while (now_s - job_times_.front() > kMemoryS) job_times_.pop_front();
}

void Rechecks::take_result(const Result<ImageResult>& result) {
  const std::optional<Box> area = std::exchange(request_, std::nullopt).value_or(Request()).area;
  const SharedView view = std::exchange(sent_view_, nullptr);
  const bool has_boxes = result && result->is(ImageResult::Kind::boxes);
  failure_ = has_boxes ? "" : result ? "the result has no boxes" : result.error().message;
  ImageResult found = has_boxes ? *result : ImageResult();
  if (area) transform(found, {1, 1}, {area->x1, area->y1});
  for (Detection& one : found.detections) one.label = labels_.spelling_of(one.name());
  for (const auto& [id, sighting] : view->objects) {
    const auto entry = objects_.find(id);
    if (entry == objects_.end() || entry->second.state == Object::State::announced) continue;
    Object& object = entry->second;
    if (!has_boxes) {
      if (asked_.contains(id)) object.failure = failure_;
      continue;
    }
    Areas neighbours;
    for (const auto& [other, seen] : view->objects) {
      if (other != id) neighbours.push_back(box_of(seen));
    }
    const Opinion opinion =
        opinion_on({box_of(sighting), object.detected, object.moves}, neighbours, found.detections);
    // A view that was not chosen for an object may be a poor one, so only agreement counts.
    if (!is_alike(opinion.label, object.detected) && !asked_.contains(id)) continue;
    if (!object.opinion || !opinion.label.empty()) object.opinion = opinion;
  }
}

// ---- State --------------------------------------------------------------------------------------

std::optional<std::string> Rechecks::label_of(TrackId id) const {
  const auto object = objects_.find(id);
  if (object == objects_.end() || object->second.state != Object::State::announced) return {};
  return object->second.label;
}

bool Rechecks::is_rejected(TrackId id) const {
  const auto object = objects_.find(id);
  return object != objects_.end() && object->second.state == Object::State::rejected;
}

std::string Rechecks::failure(double now_s) const {
  return !job_times_.empty() && now_s - job_times_.back() < kMemoryS ? failure_ : "";
}

Rechecks::Totals Rechecks::totals(double now_s) const {
  Totals totals = totals_;
  const auto is_recent = [now_s](double time_s) { return now_s - time_s < kMemoryS; };
  totals.per_minute =
      static_cast<double>(std::ranges::count_if(job_times_, is_recent)) * 60 / kMemoryS;
  std::vector<double> delays(delays_.begin(), delays_.end());
  std::ranges::sort(delays);
  if (!delays.empty()) totals.delay_s = delays[delays.size() / 2];
  return totals;
}

void Rechecks::amend(SceneSnapshot& snapshot) const {
  const Recheck interrupted{.model = rules_.recheck,
                            .reason = "the camera was restarted or moved meanwhile"};
  std::set<TrackId> waiting;
  for (const auto& [id, object] : objects_) {
    if (object.state != Object::State::undecided || !is_wanted(rules_, object.detected) ||
        snapshot.held.size() + object.held.size() > kMaxEventsInSnapshot) {
      continue;
    }
    waiting.insert(id);
    for (const Held& held : object.held) {
      CameraEvent& event = snapshot.held.emplace_back(held.event);
      event.label = object.detected;
      event.then.clear();
      event.recheck = interrupted;
    }
  }
  std::erase_if(snapshot.objects, [&](const SceneSnapshot::Object& one) {
    return !waiting.contains(one.track) && !label_of(one.track);
  });
  for (SceneSnapshot::Object& one : snapshot.objects) {
    one.label = label_of(one.track).value_or(one.label);
    one.recheck = waiting.contains(one.track) ? interrupted : objects_.at(one.track).recheck;
  }
}

void Rechecks::restore(const SceneSnapshot& snapshot) {
  released_ = snapshot.held;
  for (const SceneSnapshot::Object& one : snapshot.objects) {
    Object& object = objects_[one.track];
    object.state = Object::State::announced;
    object.label = one.label;
    object.recheck = one.recheck;
  }
}

}  // namespace hyps::tracking

#include "common/vision/tracking/pipeline.hpp"

#include <utility>

namespace hyps::tracking {
namespace {

constexpr std::size_t kFramesForEvents = 4;

// Removes the boxes that `keeps` rejects. A classifier's classes stay or go with the best one.
ImageResult filtered(ImageResult result, const auto& keeps) {
  std::vector<Detection>& all = result.detections;
  if (result.is(ImageResult::Kind::classes) && !all.empty() && !keeps(all[0])) all.clear();
  if (!result.is(ImageResult::Kind::boxes)) return result;
  for (Detection& found : std::exchange(all, {})) {
    if (keeps(found)) all.push_back(std::move(found));
  }
  return result;
}

}  // namespace

Pipeline::Pipeline(Scene::Options options) : scene_(std::move(options)), rechecks_(scene_.rules()) {
  for (const auto& [name, line] : scene_.rules().lines) crossings_[name] = 0;
}

CameraEvents Pipeline::update(ImageResult result, const Frame& frame, const Blob& jpeg) {
  hold_skipped(frame.areas, result);
  auto update = scene_.update(std::move(result), frame.captured_s, frame.skipped_s);
  tracked_ = std::move(update.tracked);
  frames_.emplace_front(tracked_.times.captured_unix_ms.value_or(0), jpeg);
  if (frames_.size() > kFramesForEvents) frames_.pop_back();
  if (has_recheck()) {
    rechecks_.follow(scene_.tracks());
    rechecks_.add_view(tracked_, jpeg, frame.captured_s);
  }
  return pass_on(std::move(update.events), frame.captured_s);
}

CameraEvents Pipeline::repeat(const FrameTimes& times, double captured_s) {
  tracked_.times = times;
  tracked_.reused = true;
  CameraEvents events = scene_.hold(times, captured_s);
  if (has_recheck() && !frames_.empty()) rechecks_.follow(scene_.tracks());
  return pass_on(std::move(events), captured_s);
}

CameraEvents Pipeline::close_abandoned(const CameraEvents& history) {
  CameraEvents events = scene_.close_abandoned(history);
  // The scene knows such an object only by the detector's label.
  std::erase_if(events, [this](const CameraEvent& leave) {
    return has_recheck() && rechecks_.label_of(leave.track) == leave.label;
  });
  return events;
}

CameraEvents Pipeline::finish(double now_s) {
  rechecks_.follow({});
  return pass_on(scene_.finish(), now_s);
}

CameraEvents Pipeline::sleep(double now_s) {
  CameraEvents events = scene_.sleep();
  if (has_recheck()) rechecks_.follow(scene_.tracks());
  return pass_on(std::move(events), now_s);
}

CameraEvents Pipeline::stop(double now_s) {
  rechecks_.set_problem("the camera was turned off");
  rechecks_.follow({});
  return pass_on(scene_.finish(true), now_s + scene_.rules().recheck_timeout_s);
}

CameraEvents Pipeline::pass_on(CameraEvents events, double now_s) {
  for (CameraEvent& event : events) {
    const auto frame = std::ranges::find_if(frames_, [&](const auto& one) {
      return one.first <= event.sighting.times.captured_unix_ms.value_or(0);
    });
    if (event.kind != CameraEvent::Kind::leave && frame != frames_.end())
      event.jpeg = frame->second;
  }
  if (!has_recheck()) return counted(std::move(events));
  rechecks_.hold(std::move(events), now_s);
  return release(now_s);
}

CameraEvents Pipeline::release(double now_s) {
  CameraEvents events = rechecks_.release(now_s);
  has_released_ = has_released_ || !events.empty();
  for (Detection& found : tracked_.detections) {
    if (!has_recheck() || found.track == 0) continue;
    found.track_label = rechecks_.label_of(found.track);
  }
  return counted(std::move(events));
}

CameraEvents Pipeline::counted(CameraEvents events) {
  for (const CameraEvent& event : events) {
    if (crossings_.contains(event.line)) ++crossings_[event.line];
  }
  return events;
}

Pipeline::Counts Pipeline::counts(const std::optional<std::string>& zone) const {
  Counts counts;
  for (const SceneSnapshot::Object& object : scene_.snapshot().objects) {
    const auto label = has_recheck() ? rechecks_.label_of(object.track) : object.label;
    if (label && (!zone || std::ranges::count(object.zones, zone) > 0)) ++counts[*label];
  }
  return counts;
}

std::optional<SceneSnapshot> Pipeline::take_snapshot() {
  const bool has_released = std::exchange(has_released_, false);
  if (!scene_.take_change() && !has_released) return std::nullopt;
  SceneSnapshot snapshot = scene_.snapshot();
  snapshot.crossings = crossings_;
  if (has_recheck()) rechecks_.amend(snapshot);
  return snapshot;
}

void Pipeline::restore(const SceneSnapshot& snapshot) {
  scene_.restore(snapshot);
  rechecks_.restore(snapshot);
  for (const auto& [line, count] : snapshot.crossings) {
    if (crossings_.contains(line)) crossings_[line] = count;
  }
}

// Adds the latest detections that a skipped window may hide. They replace the whole image's coarser
// detections of the same objects.
void Pipeline::hold_skipped(const Areas& areas, ImageResult& result) const {
  if (!result.windows || !tracked_.windows || result.picture != tracked_.picture) return;
  const Areas watched = watched_areas(scene_.rules());
  std::vector<Detection> held;
  for (const Detection& old : tracked_.detections) {
    const Box box = old.box / result.sides();
    if (!overlaps(result.windows->skipped, old.box)) continue;
    if (overlaps(areas, box) || !overlaps(watched, box)) continue;
    std::erase_if(result.detections, [&](const Detection& fresh) {
      return iou(old.box, fresh.box) > 0.5 ||
             (are_nested(old.box, fresh.box) && fresh.name() == old.name() &&
              !overlaps(areas, fresh.box / result.sides()));
    });
    held.emplace_back(old).reused = true;
  }
  result.detections.insert(result.detections.begin(), held.begin(), held.end());
  std::ranges::stable_sort(result.detections, std::greater(), &Detection::score_or_zero);
  if (std::ssize(result.detections) > kMaxDetections) {
    result.detections.resize(kMaxDetections);
    result.possibly_cut = true;
  }
}

ImageResult Pipeline::reported() const {
  const Rules& rules = scene_.rules();
  return filtered(tracked_, [&](Detection& found) {
    if (!reaches_threshold(rules, found) || rechecks_.is_rejected(found.track) ||
        !is_wanted(rules, found.track_label.value_or(found.name())))
      return false;
    if (rules.zones.empty() || !tracked_.is(ImageResult::Kind::boxes)) return true;
    for (const auto& [name, polygon] : rules.zones) {
      if (stands_in(polygon, foot_of(found.box, tracked_.sides())) &&
          applies(rules, name, found.track_label.value_or(found.name())) &&
          (min_stay_s(rules, name) == 0 || scene_.has_entered(found.track, name)))
        found.zones.push_back(name);
    }
    return !found.zones.empty();
  });
}

Pipeline::Focus Pipeline::focus(double captured_s) const {
  Focus focus;
  if (const auto& windows = tracked_.windows) {
    focus.windows = static_cast<int>(windows->count + std::ssize(windows->skipped));
  }
  if (focus.windows > 0 || !tracked_.crops.empty()) focus.tracks = scene_.outlook(captured_s);
  for (const Detection& found : tracked_.detections) {
    // It is too weak for a track, and so needs no crops.
    if (!tracked_.crops.empty() && found.track == 0 && !reaches_threshold(scene_.rules(), found)) {
      focus.tracks.known.push_back(found.box / tracked_.sides());
    }
  }
  return focus;
}

ImageResult confirmed(ImageResult result) {
  std::set<TrackId> seen;
  return filtered(std::move(result), [&](Detection& found) {
    if (found.track_label) found.label = *found.track_label;
    return found.track_label && seen.insert(found.track).second;
  });
}

}  // namespace hyps::tracking

#include "common/vision/tracking/pipeline.hpp"

#include <utility>

namespace hyps::tracking {
namespace {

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

CameraEvents Pipeline::update(ImageResult result, const Frame& frame) {
  hold_skipped(frame.areas, result);
  auto update = scene_.update(std::move(result), frame.captured_s, frame.skipped_s);
  tracked_ = std::move(update.tracked);
  return std::move(update.events);
}

CameraEvents Pipeline::repeat(const FrameTimes& times, double captured_s) {
  tracked_.times = times;
  tracked_.reused = true;
  return scene_.hold(times, captured_s);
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
}

ImageResult Pipeline::reported() const {
  const Rules& rules = scene_.rules();
  return filtered(tracked_, [&](Detection& found) {
    if (!reaches_threshold(rules, found) ||
        !is_wanted(rules, found.track_label.value_or(found.name())))
      return false;
    if (rules.zones.empty() || !tracked_.is(ImageResult::Kind::boxes)) return true;
    for (const auto& [name, polygon] : rules.zones) {
      if (stands_in(polygon, foot_of(found.box, tracked_.sides()))) found.zones.push_back(name);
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

#include "common/vision/answer/rating.hpp"

#include <algorithm>
#include <cmath>

namespace hyps::answer {
namespace {

// 1 if a box of the same class lies in the same place, falling to 0 at an IoU of a half.
double match(const Detection& box, const std::vector<Detection>& others) {
  double best = 0;
  for (const Detection& other : others) {
    if (other.id == box.id) best = std::max(best, iou(box.box, other.box));
  }
  return std::clamp((best - 0.5) / 0.35, 0.0, 1.0);
}

// Neighbouring cells and anchors predict the same object, and agree only if they are decoded
// correctly. This is their mean IoU with the best box that contains their centre.
double agreement(const std::vector<Detection>& boxes) {
  // It begins with a few typical pairs, so that one object within another does not decide.
  double count = 5;
  double sum = 0.9 * count;
  for (auto box = boxes.begin(); box != boxes.end(); ++box) {
    double best = 0;
    for (auto better = boxes.begin(); better != box; ++better) {
      if (better->id != box->id || !better->box.contains(box->box.centre())) continue;
      best = std::max(best, iou(box->box, better->box));
    }
    if (best == 0) continue;
    sum += best;
    ++count;
  }
  return sum / count;
}

// 1 if each known object is found, falling to 0 if one has no box with an IoU above 0.55.
double confirmation(const Sightings& sightings) {
  double worst = 1;
  for (const Box& known : sightings.known) {
    double best = 0;
    for (const Detection& found : sightings.in_photo) best = std::max(best, iou(known, found.box));
    worst = std::min(worst, std::max((best - 0.55) / 0.2, 0.0));
  }
  return worst;
}

// A box must follow the image in every view, since any centred box survives mirroring. One that was
// clipped to the whole photo shows nothing.
double stability_of(const Detection& box, const Sightings& sightings) {
  constexpr double kWholePhoto = 0.95;
  if (iou(box.box, sightings.photo) > kWholePhoto) return 0;
  double product = 1;
  for (const auto& view : sightings.in_views) product *= match(box, view);
  return std::pow(product, 1 / static_cast<double>(sightings.in_views.size())) *
         (1 - match(box, sightings.in_blank));
}

}  // namespace

double rate(const Sightings& sightings) {
  const std::vector<Detection>& found = sightings.in_photo;
  if (found.empty() || std::ssize(found) >= kImplausibleCount) return 0;
  double confidence = 0;
  double stable = 0;
  double total = 0;
  for (const Detection& box : found) {
    const double stability = stability_of(box, sightings);
    if (stability > 0) confidence = std::max(confidence, box.score);
    // The right settings also find more of the doubtful objects, which must not count against them.
    const double weight = std::pow(box.score, 4);
    stable += weight * stability;
    total += weight;
  }
  return confirmation(sightings) * confidence * stable / total *
         (1 + agreement(sightings.unsuppressed)) / 2;
}

}  // namespace hyps::answer

// Chooses the objects that a second model sees, and adds its results to them.
#include <cmath>
#include <utility>

#include "common/vision/answer/labels.hpp"
#include "common/vision/regions/matching.hpp"
#include "common/vision/regions/regions.hpp"

namespace hyps::regions {
namespace {

// Twice as large, so that boxes still overlap after an object has moved by its own size.
Box enlarged(const Box& box) { return box_around(box.centre(), 2 * box.width(), 2 * box.height()); }

// The top-level detections, without those that the camera knows. Labels play no part, so every
// second model spares the same ones.
std::vector<Detection*> unknown_objects(ImageResult& found) {
  constexpr double kMinOverlap = 0.3;
  std::vector<Detection*> objects;
  objects.reserve(found.detections.size());
  for (Detection& object : found.detections) objects.push_back(&object);
  const auto matches = match(found.known.size(), objects.size(), [&](std::size_t i, std::size_t k) {
    const double overlap = iou(enlarged(found.known[i]), enlarged(objects[k]->box));
    return overlap >= kMinOverlap ? overlap : 0;
  });
  for (const auto& spared : matches) {
    if (spared) objects[*spared] = nullptr;
  }
  std::erase(objects, nullptr);
  return objects;
}

// The objects that the model should see, best first.
std::vector<Detection*> candidates_for(const Crops& crops, ImageResult& found) {
  std::vector<Detection*> objects = unknown_objects(found);
  for (const std::string& parent : crops.parents) {
    for (Detection* object : std::exchange(objects, {})) {
      if (!object->then.contains(parent)) continue;
      for (Detection& inner : object->then[parent].detections) objects.push_back(&inner);
    }
  }
  const std::set<int> ids = answer::ids_of(crops.labels, {});
  std::erase_if(objects, [&](const Detection* object) {
    return !crops.labels.empty() && !ids.contains(object->id) &&
           std::ranges::count(crops.labels, object->label) == 0;
  });
  std::ranges::stable_sort(objects, std::greater(), &Detection::score_or_zero);
  return objects;
}

// The pixels that the box touches, and at least one.
image::Rect pixels_of(const Box& box, Point sides) {
  const double x1 = std::clamp(std::floor(box.x1), 0.0, sides.x - 1);
  const double y1 = std::clamp(std::floor(box.y1), 0.0, sides.y - 1);
  const double x2 = std::clamp(std::ceil(box.x2), x1 + 1, sides.x);
  const double y2 = std::clamp(std::ceil(box.y2), y1 + 1, sides.y);
  return {static_cast<int>(x1), static_cast<int>(y1), static_cast<int>(x2 - x1),
          static_cast<int>(y2 - y1)};
}

}  // namespace

Result<Progress> select_crops(ImageResult found, const Crops& crops) {
  if (crops.limit < 0) return invalid("the limit on crops must not be negative");
  const auto [width, height] = found.sides();
  if (!found.picture || std::max(width, height) > image::kMaxSide) {
    return malformed("its image has an impossible size");
  }
  const auto objects = candidates_for(crops, found);
  std::vector<image::Rect> rows;
  for (const Detection* object : objects) {
    if (std::ssize(rows) < crops.limit) rows.push_back(pixels_of(object->box, found.sides()));
  }
  // A model may occur at several places of a plan, so its figures add up.
  CropCounts& counts = found.crops[crops.model];
  counts.count += rows.size();
  counts.limit += static_cast<std::size_t>(crops.limit);
  counts.omitted += objects.size() - rows.size();
  return Progress{std::move(found), std::move(rows)};
}

Result<ImageResult> attach_crops(Progress progress, std::vector<ImageResult> results,
                                 const Crops& crops) {
  auto [found, rows] = std::move(progress);
  HYPS_CHECK(move_to_image(results, rows));
  const auto objects = candidates_for(crops, found);
  for (std::size_t i = 0; i < rows.size(); ++i) {
    if (i >= objects.size() || pixels_of(objects[i]->box, found.sides()) != rows[i]) {
      return malformed("a crop does not belong to its object");
    }
    results[i].picture.reset();
    if (!results[i].is(ImageResult::Kind::tensors)) results[i].outputs.reset();
    objects[i]->then[crops.model] = std::move(results[i]);
  }
  return std::move(found);
}

}  // namespace hyps::regions

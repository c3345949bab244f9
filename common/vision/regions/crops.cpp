// Chooses the objects that a second model sees, and adds its results to them.
#include <cmath>

#include "common/vision/answer/detector.hpp"
#include "common/vision/answer/labels.hpp"
#include "common/vision/regions/results.hpp"
#include "common/vision/regions/table.hpp"

namespace hyps::regions {
namespace {

// Twice as large, so that boxes still overlap after an object has moved by its own size.
Box enlarged(const Box& box) {
  const double x = box.width() / 2;
  const double y = box.height() / 2;
  return {box.x1 - x, box.y1 - y, box.x2 + x, box.y2 + y};
}

// The top-level detections, without those that the camera knows. Labels play no part, so every
// second model spares the same ones.
Result<std::vector<Json*>> unknown_objects(Json& found) {
  constexpr double kMinOverlap = 0.3;
  HYPS_TRY(auto objects, detections_in(found));
  if (!found.contains("known")) return objects;
  std::vector<Box> known;
  for (const Json& box : list_in(found, "known")) known.push_back(enlarged(box_from(box)));
  if (std::ssize(known) > answer::kMaxDetections) return malformed("it has too many hints");
  std::vector<Box> boxes;
  boxes.reserve(objects.size());
  for (const Json* object : objects) boxes.push_back(enlarged(box_from(object->at("box"))));
  const auto matches = match(known.size(), boxes.size(), [&](std::size_t i, std::size_t k) {
    const double overlap = iou(known[i], boxes[k]);
    return overlap >= kMinOverlap ? overlap : 0;
  });
  for (const auto& spared : matches) {
    if (spared) objects[*spared] = nullptr;
  }
  std::erase(objects, nullptr);
  return objects;
}

// The objects that the model should see, best first.
Result<std::vector<Json*>> candidates_for(const Crops& crops, Json& found) {
  HYPS_TRY(auto objects, unknown_objects(found));
  for (const std::string& parent : crops.parents) {
    std::vector<Json*> inner;
    for (Json* object : objects) {
      if (!object->contains("then") || !object->at("then").contains(parent)) continue;
      HYPS_TRY(const auto detections, detections_in(object->at("then").at(parent)));
      inner.insert(inner.end(), detections.begin(), detections.end());
    }
    objects = std::move(inner);
  }
  const std::set<int> ids = answer::ids_of(crops.labels, {});
  std::erase_if(objects, [&](const Json* object) {
    const auto is_its_id = [&](int id) { return object->at("id") == id; };
    return !crops.labels.empty() && std::ranges::none_of(ids, is_its_id) &&
           std::ranges::count(crops.labels, object->at("label").get<std::string>()) == 0;
  });
  std::ranges::stable_sort(objects, std::greater(),
                           [](const Json* object) { return object->at("score").get<double>(); });
  return objects;
}

// The pixels that the box touches, and at least one. REQUIRES: the image is not empty.
image::Rect pixels_of(const Box& box, const Box& image) {
  const double x1 = std::clamp(std::floor(box.x1), 0.0, image.x2 - 1);
  const double y1 = std::clamp(std::floor(box.y1), 0.0, image.y2 - 1);
  const double x2 = std::clamp(std::ceil(box.x2), x1 + 1, image.x2);
  const double y2 = std::clamp(std::ceil(box.y2), y1 + 1, image.y2);
  return {static_cast<int>(x1), static_cast<int>(y1), static_cast<int>(x2 - x1),
          static_cast<int>(y2 - y1)};
}

Result<Box> image_in(const Json& found) {
  const Box image{0, 0, found.at("picture").at("width"), found.at("picture").at("height")};
  if (std::min(image.x2, image.y2) < 1 || std::max(image.x2, image.y2) > image::kMaxSide) {
    return malformed("its image has an impossible size");
  }
  return image;
}

// A model may occur at several places of a plan, so its figures add up.
void add_to(Json& figure, std::size_t amount) {
  figure = amount + (figure.is_number_unsigned() ? figure.get<std::size_t>() : 0);
}

}  // namespace

Result<Progress> select_crops(const Blob& found, const Crops& crops) {
  return checked([&]() -> Result<Progress> {
    if (crops.limit < 0) return invalid("the limit on crops must not be negative");
    HYPS_TRY(Json result, parse_result(found));
    HYPS_TRY(const Box image, image_in(result));
    HYPS_TRY(const auto objects, candidates_for(crops, result));
    std::vector<image::Rect> rows;
    for (const Json* object : objects) {
      if (std::ssize(rows) == crops.limit) break;
      rows.push_back(pixels_of(box_from(object->at("box")), image));
    }
    Json& figures = result["crops"][crops.model];
    add_to(figures["count"], rows.size());
    add_to(figures["limit"], static_cast<std::size_t>(crops.limit));
    add_to(figures["omitted"], objects.size() - rows.size());
    return Progress{to_blob(result), table_of(rows)};
  });
}

Result<Blob> attach_crops(const Progress& progress, std::span<const Blob> results,
                          const Crops& crops) {
  return checked([&]() -> Result<Blob> {
    HYPS_TRY(Json found, parse_result(progress.found));
    HYPS_TRY(const auto rows, rows_of(progress.regions, results.size()));
    HYPS_TRY(const Box image, image_in(found));
    HYPS_TRY(const auto objects, candidates_for(crops, found));
    for (std::size_t i = 0; i < rows.size(); ++i) {
      if (i >= objects.size() || pixels_of(box_from(objects[i]->at("box")), image) != rows[i]) {
        return malformed("a crop does not belong to its object");
      }
      HYPS_TRY(Json result, result_on_image(results[i], rows[i]));
      result.erase("picture");
      if (result.size() > 1) result.erase("outputs");  // The task `tensors` has nothing else.
      (*objects[i])["then"][crops.model] = std::move(result);
    }
    Blob text = to_blob(found);
    constexpr std::size_t kMaxBytes = 8U << 20U;  // Half of what the broker accepts.
    if (text.size() <= kMaxBytes) return text;
    return invalid("with " + crops.model + ", the result would exceed 8 MB; lower --max-crops");
  });
}

Result<Blob> finish(const Blob& found) {
  return checked([&]() -> Result<Blob> {
    HYPS_TRY(Json result, parse_result(found));
    HYPS_CHECK(detections_in(result));
    result.erase("known");
    return to_blob(result);
  });
}

}  // namespace hyps::regions

// Merges the detections of the whole image and its windows (README.md).
#include <utility>

#include "common/vision/answer/detector.hpp"
#include "common/vision/regions/results.hpp"
#include "common/vision/regions/table.hpp"

namespace hyps::regions {
namespace {

constexpr double kSameObject = 0.5;  // The overlap above which two boxes show one object.

struct Object {  // NOLINT(bugprone-exception-escape): moving a Json does not throw.
  Json detection;
  Box box;
  Box view;  // The region that saw it, or the box around all that saw its pieces.
  double score = 0;
  std::int64_t id = 0;
  bool is_piece = false;  // No single region saw all of it.
};

// Whether the box reaches an edge of the view that is not an edge of the image.
bool is_cut(const Box& box, const Box& view, const Box& image) {
  constexpr double kMargin = 0.01;
  const double x = kMargin * view.width();
  const double y = kMargin * view.height();
  return (view.x1 > image.x1 && box.x1 < view.x1 + x) ||
         (view.y1 > image.y1 && box.y1 < view.y1 + y) ||
         (view.x2 < image.x2 && box.x2 > view.x2 - x) ||
         (view.y2 < image.y2 && box.y2 > view.y2 - y);
}

bool is_better(const Object& a, const Object& b) {
  return std::pair(!a.is_piece, a.score) > std::pair(!b.is_piece, b.score);
}

bool is_same(const Object& a, const Object& b, const Merging& merging) {
  // Across classes, a small box inside a large one is usually another object.
  if (a.id != b.id) return merging.across_classes && iou(a.box, b.box) > kSameObject;
  const double smaller = std::min(a.box.area(), b.box.area());
  if (intersection(a.box, b.box).area() > kSameObject * smaller) return true;
  return a.is_piece && b.is_piece &&
         iou(intersection(a.box, b.view), intersection(b.box, a.view)) > kSameObject;
}

void absorb(Object other, Object& object) {
  if (is_better(other, object)) std::swap(other, object);
  if (!object.is_piece) return;
  object.box = enclosing(object.box, other.box);
  object.view = enclosing(object.view, other.view);
  // An oriented box must still agree with the box around it.
  if (!object.detection.contains("centre")) object.detection["box"] = to_json(object.box);
}

// Matching is one to one, so the objects of one region stay distinct.
void add_region(std::vector<Object> seen, const Merging& merging, std::vector<Object>& objects) {
  const auto matches = match(seen.size(), objects.size(), [&](std::size_t i, std::size_t k) {
    return is_same(seen[i], objects[k], merging) ? iou(seen[i].box, objects[k].box) : 0;
  });
  for (std::size_t i = 0; i < seen.size(); ++i) {
    if (const auto& known = matches[i]) {
      absorb(std::move(seen[i]), objects[*known]);
    } else {
      objects.push_back(std::move(seen[i]));
    }
  }
  std::ranges::stable_sort(objects, is_better);
  if (std::ssize(objects) > answer::kMaxDetections) objects.resize(answer::kMaxDetections);
}

Result<std::vector<Object>> objects_in(const Blob& text, const image::Rect& region,
                                       const Box& image) {
  HYPS_TRY(Json result, result_on_image(text, region));
  std::vector<Object> objects;
  for (Json& detection : list_in(result, "detections")) {
    const Box box = box_from(detection.at("box"));
    const double score = detection.at("score");
    const std::int64_t id = detection.at("id");
    objects.push_back(
        {std::move(detection), box, box_of(region), score, id, is_cut(box, box_of(region), image)});
  }
  return objects;
}

// A piece counts if the rest of it may lie in a skipped window, and no other could see it whole.
bool is_reported(const Object& object, const std::vector<image::Rect>& rows, const Json& skipped) {
  const Box image = box_of(rows[0]);
  if (!is_cut(object.box, object.view, image)) return true;
  const auto overlaps = [&](const Json& window) {
    return intersection(object.box, box_from(window)).area() > 0;
  };
  const auto sees_it = [&](const image::Rect& row) {
    return !is_cut(object.box, box_of(row), image);
  };
  return std::any_of(skipped.begin(), skipped.end(), overlaps) &&
         std::none_of(rows.begin() + 1, rows.end(), sees_it);
}

}  // namespace

Result<Blob> merge_windows(const Progress& progress, std::span<const Blob> results,
                           const Merging& merging) {
  return checked([&]() -> Result<Blob> {
    if (merging.max_detections < 1) return invalid("max_detections must be at least 1");
    HYPS_TRY(Json found, parse_result(progress.found));
    HYPS_TRY(const auto rows, rows_of(progress.regions, results.size()));
    if (rows.empty()) return malformed("the whole image is missing");
    std::vector<Object> objects;
    for (std::size_t i = 0; i < rows.size(); ++i) {
      HYPS_TRY(auto seen, objects_in(results[i], rows[i], box_of(rows[0])));
      add_region(std::move(seen), merging, objects);
    }
    const Json skipped = found.contains("windows") ? found["windows"].at("skipped") : Json::array();
    std::ranges::stable_sort(objects, std::greater(), &Object::score);
    Json::array_t& detections = list_in(found, "detections");
    for (Object& object : objects) {
      if (std::ssize(detections) < merging.max_detections && is_reported(object, rows, skipped)) {
        detections.push_back(std::move(object.detection));
      }
    }
    return to_blob(found);
  });
}

}  // namespace hyps::regions

// Merges the detections of the whole image and its windows (README.md).
#include <fmt/format.h>

#include <utility>

#include "common/vision/regions/matching.hpp"
#include "common/vision/regions/regions.hpp"

namespace hyps::regions {
namespace {

constexpr double kSameObject = 0.5;  // The overlap above which two boxes show one object.

struct Object {
  Detection detection;
  Box box;
  Box view;               // The region that saw it, or the box around all that saw its pieces.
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
  return std::pair(!a.is_piece, a.detection.score) > std::pair(!b.is_piece, b.detection.score);
}

bool is_same(const Object& a, const Object& b, const Merging& merging) {
  // Across classes, a small box inside a large one is usually another object.
  if (a.detection.id != b.detection.id)
    return merging.across_classes && iou(a.box, b.box) > kSameObject;
  if (are_nested(a.box, b.box)) return true;
  return a.is_piece && b.is_piece &&
         iou(intersection(a.box, b.view), intersection(b.box, a.view)) > kSameObject;
}

void absorb(Object other, Object& object) {
  if (is_better(other, object)) std::swap(other, object);
  if (!object.is_piece) return;
  object.box = enclosing(object.box, other.box);
  object.view = enclosing(object.view, other.view);
  // An oriented box must still agree with the box around it.
  if (!object.detection.oriented) object.detection.box = object.box;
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
}

template <typename T>
void keep_first(int limit, std::vector<T>& list, bool& is_cut) {
  if (std::ssize(list) <= limit) return;
  list.resize(static_cast<std::size_t>(limit));
  is_cut = true;
}

// A piece counts if the rest of it may lie in a skipped window, and no other could see it whole.
bool is_reported(const Object& object, const std::vector<image::Rect>& rows, const Areas& skipped) {
  const Box image = box_of(rows[0]);
  if (!is_cut(object.box, object.view, image)) return true;
  const auto sees_it = [&](const image::Rect& row) {
    return !is_cut(object.box, box_of(row), image);
  };
  return overlaps(skipped, object.box) && std::none_of(rows.begin() + 1, rows.end(), sees_it);
}

}  // namespace

Status move_to_image(std::vector<ImageResult>& results, const std::vector<image::Rect>& regions) {
  if (results.size() != regions.size()) {
    return invalid(fmt::format("{} results for {} regions", results.size(), regions.size()));
  }
  for (std::size_t i = 0; i < results.size(); ++i) {
    const Box region = box_of(regions[i]);
    for (const Detection& found : results[i].detections) {
      const auto& [x1, y1, x2, y2] = found.box;
      if (x1 < 0 || y1 < 0 || x1 > x2 || y1 > y2 || x2 > region.width() || y2 > region.height()) {
        return malformed("a box is not inside its region");
      }
      if (results[i].is(ImageResult::Kind::boxes) && std::isnan(found.score)) {
        return malformed("a detection has no score");
      }
    }
    transform(results[i], {1, 1}, {region.x1, region.y1});
  }
  return {};
}

Result<ImageResult> merge_windows(Progress progress, std::vector<ImageResult> results,
                                  const Merging& merging) {
  auto [found, rows] = std::move(progress);
  if (merging.max_detections < 1) return invalid("max_detections must be at least 1");
  if (rows.empty()) return malformed("the whole image is missing");
  HYPS_CHECK(move_to_image(results, rows));
  std::vector<Object> objects;
  for (std::size_t i = 0; i < rows.size(); ++i) {
    if (!results[i].is(ImageResult::Kind::boxes)) return malformed("it is not a detector's");
    std::vector<Object> seen;
    for (Detection& detection : results[i].detections) {
      const Box box = detection.box;
      const Box view = box_of(rows[i]);
      seen.push_back({std::move(detection), box, view, is_cut(box, view, box_of(rows[0]))});
    }
    add_region(std::move(seen), merging, objects);
    found.possibly_cut |= results[i].possibly_cut;
    keep_first(kMaxDetections, objects, found.possibly_cut);
  }
  const Areas skipped = found.windows ? found.windows->skipped : Areas();
  for (Object& object : objects) {
    if (is_reported(object, rows, skipped)) found.detections.push_back(std::move(object.detection));
  }
  std::ranges::stable_sort(found.detections, std::greater(), &Detection::score_or_zero);
  keep_first(merging.max_detections, found.detections, found.possibly_cut);
  return std::move(found);
}

}  // namespace hyps::regions

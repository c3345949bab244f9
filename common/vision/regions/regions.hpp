// Selects the windows and crops of an image, and joins their results (README.md).
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "common/base/result.hpp"
#include "common/vision/image/region.hpp"
#include "common/vision/types/image_result.hpp"

namespace hyps::regions {

// What a camera knows about a frame, so that windows and crops can be skipped.
struct Hints {
  // If set, only the windows that overlap one of these run. The whole image always runs.
  std::optional<std::vector<image::Rect>> areas = {};
  // Objects that need no more results of second models. Each spares one detection its crops.
  std::vector<image::Rect> known = {};
  bool operator==(const Hints&) const = default;
};

// How the first model sees the image.
struct Windows {
  std::string grid;     // "3x2", "auto", or empty for the whole image only.
  int input_width = 0;  // The network's.
  int input_height = 0;
  bool upright = false;  // As in image::Preprocess.
};

// The most regions that the grid can give, including the whole image. Errors: invalid.
Result<int> max_regions(const std::string& grid);

// Which objects a second model sees.
struct Crops {
  std::string model;
  std::vector<std::string> parents;  // Its objects are in the results of these nested models.
  std::vector<std::string> labels;   // Empty for all objects.
  int limit = 0;                     // For each image.
};

// What passes from one step of a plan to the next.
struct Progress {
  ImageResult found;
  std::vector<image::Rect> regions;
};

// The first region is the whole image. Errors: invalid.
Result<Progress> select_windows(const image::Rect& whole, const Hints& hints,
                                const Windows& windows);
// Chooses the objects for the next model. There may be none. Errors: invalid.
Result<Progress> select_crops(ImageResult found, const Crops& crops);

// These add the result of each region, whose coordinates are relative to that region, and return
// the new `found`. Errors: invalid.
struct Merging {
  int max_detections = 0;
  bool across_classes = false;  // Boxes of different classes can be the same object.
};
Result<ImageResult> merge_windows(Progress progress, std::vector<ImageResult> results,
                                  const Merging& merging);
Result<ImageResult> attach_crops(Progress progress, std::vector<ImageResult> results,
                                 const Crops& crops);

inline Box box_of(const image::Rect& rect) {
  const double x = rect.x;
  const double y = rect.y;
  return {x, y, x + rect.width, y + rect.height};
}
// Moves each region's result to the image's coordinates. Errors: invalid, unless there is one for
// each region, with its boxes inside it.
Status move_to_image(std::vector<ImageResult>& results, const std::vector<image::Rect>& regions);

inline Error malformed(const std::string& why) {
  return invalid("the result of a window or crop is malformed: " + why);
}

}  // namespace hyps::regions

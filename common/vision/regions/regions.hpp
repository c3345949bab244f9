// Selects the windows and crops of an image, and joins their results (README.md).
#pragma once

#include <optional>
#include <span>
#include <string>
#include <vector>

#include "common/base/blob.hpp"
#include "common/base/result.hpp"
#include "common/vision/image/region.hpp"

namespace hyps::regions {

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
  Blob found;    // JSON: the result so far.
  Blob regions;  // One row of kRowBytes as a header, and then one for each region.
};
inline constexpr std::size_t kRowBytes = 20;

// Errors: invalid, if there is no such region.
Result<image::Rect> region_at(const Blob& regions, int number);

// The first region is the whole image. Only the file's header and hints are read. Errors: invalid.
Result<Progress> select_windows(const Blob& file, const Windows& windows);

// These add the JSON result of each region, whose coordinates are relative to that region, and
// return the new `found`. Errors: invalid.
struct Merging {
  int max_detections = 0;
  bool across_classes = false;  // Boxes of different classes can be the same object.
};
Result<Blob> merge_windows(const Progress& progress, std::span<const Blob> results,
                           const Merging& merging);
Result<Blob> attach_crops(const Progress& progress, std::span<const Blob> results,
                          const Crops& crops);

// Chooses the objects for the next model. There may be none.
Result<Progress> select_crops(const Blob& found, const Crops& crops);
// Removes what only the steps need, which leaves the job's result.
Result<Blob> finish(const Blob& found);

}  // namespace hyps::regions

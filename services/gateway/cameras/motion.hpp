// Decides whether and where two frames of a camera differ. Pure functions.
#pragma once

#include <cstdint>
#include <vector>

#include "common/api/settings/camera.hpp"
#include "common/vision/image/yuv_image.hpp"

namespace hyps::gateway {

// About 100 rows of grey. Averaging removes the sensor's noise.
struct Thumbnail {
  int width = 0;
  int height = 0;
  std::vector<std::uint8_t> cells;
  int cell_side = 0;  // In pixels.
};
Thumbnail thumbnail_of(const image::YuvImage& frame);

// Only changes in the watched areas and outside the masks count. A model with several windows finds
// smaller objects, so a smaller change counts.
bool has_changed(const Camera& camera, const Thumbnail& before, const Thumbnail& after,
                 int windows = 1);
// At most 64 boxes that cover every changed cell, in fractions of the frame.
Areas changed_areas(const Camera& camera, const Thumbnail& before, const Thumbnail& after);

}  // namespace hyps::gateway

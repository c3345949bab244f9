// Decides whether two frames of a camera show the same scene. Pure functions.
#pragma once

#include <cstdint>
#include <vector>

#include "common/image/yuv_image.hpp"
#include "services/gateway/cameras/camera.hpp"

namespace hyps::gateway {

// About 100 rows of grey. Averaging removes the sensor's noise.
struct Thumbnail {
  int width = 0;
  int height = 0;
  std::vector<std::uint8_t> cells;
};
Thumbnail thumbnail_of(const image::YuvImage& frame);

// Changes outside the camera's zones do not count, unless it has lines.
bool has_changed(const Camera& camera, const Thumbnail& before, const Thumbnail& after);

}  // namespace hyps::gateway

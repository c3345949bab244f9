// Tells the frames of a camera's present view from those that its gateway sent before a change.
#pragma once

#include "common/api/settings/camera.hpp"
#include "common/base/digest.hpp"
#include "common/vision/video/address.hpp"

namespace hyps {

// The job ID of each frame begins with this. Guests see job IDs, so it depends on no secret.
inline std::string view_mark(const Camera& camera) {
  const std::string view = video::redacted(camera.url) + " " + std::to_string(camera.rotation);
  return digest_of(view).hex().substr(0, 8);
}

}  // namespace hyps

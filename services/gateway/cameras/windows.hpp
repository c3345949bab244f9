// What a camera adds to a model with windows or second models (README.md, "Windows and second
// models"). Pure functions.
#pragma once

#include "services/gateway/cameras/motion.hpp"

namespace hyps::gateway {

// The longest side of the camera's frames, if its gateway reads `cameras` with such models.
int large_frame_side(const Camera& camera, std::size_t cameras, std::int64_t max_image_bytes);

// The following throw Json::exception for a malformed result.

// Including those that were skipped. It is 0 for a model without windows.
int count_windows(const Json& result);
// A box of the result, in fractions of its image.
tracking::Box fractions_of(const Json& box, const Json& result);
// Adds the `earlier` detections that a skipped window may hide, with `reused`. They replace the
// whole image's coarser detections of the same objects. The frame's hints had asked for `areas`.
void hold_skipped(const Camera& camera, const Json& earlier, const Areas& areas, Json& result);

}  // namespace hyps::gateway

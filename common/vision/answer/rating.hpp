// Rates detections: real objects move with the image, vanish from a blank one, and lie where the
// user says that they do.
#pragma once

#include <vector>

#include "common/vision/answer/detector.hpp"

namespace hyps::answer {

// What one combination of settings finds. All boxes are in the coordinates of the photo.
struct Sightings {
  std::vector<Detection> in_photo;
  std::vector<Detection> unsuppressed;           // The same, before NMS.
  std::vector<std::vector<Detection>> in_views;  // In moved copies of the photo. At least one.
  std::vector<Detection> in_blank;
  Box photo = {};
  std::vector<Box> known;  // Objects that the user has marked.
};

inline constexpr double kConvincingRating = 0.4;
inline constexpr int kImplausibleCount = 100;  // Wrong settings find this many boxes in a photo.

// From 0 to 1.
double rate(const Sightings& sightings);

}  // namespace hyps::answer

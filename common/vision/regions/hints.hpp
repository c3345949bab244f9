// What a camera knows about a frame, so that windows and crops can be skipped. Hints travel in a
// segment of the frame's JPEG, and so are stored, hashed and replayed with it.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "common/base/blob.hpp"
#include "common/vision/image/region.hpp"

namespace hyps::regions {

struct Hints {
  // An object for which the camera needs no more results of second models.
  struct Known {
    image::Rect box;
    bool operator==(const Known&) const = default;
  };
  // If set, only the windows that overlap one of these run. The whole image always runs.
  std::optional<std::vector<image::Rect>> areas;
  std::vector<Known> known;  // Each spares at most one detection its crops.
  bool operator==(const Hints&) const = default;
};

// Returns a copy of the JPEG file with the hints. Those that do not fit only cause more work.
std::string with_hints(const std::string& jpeg, const Hints& hints);
// A file without valid hints has empty ones.
Hints hints_of(const Blob& file);

}  // namespace hyps::regions

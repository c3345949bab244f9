// What lets a publisher match an outcome to its image (docs/API.md, "Matching results to images").
#pragma once

#include <string>

#include "common/base/blob.hpp"

namespace hyps::image {

inline constexpr std::size_t kMaxNameBytes = 255;

struct Identity {
  // These two are the top-level keys "name" and "job-id" of a JSON payload.
  std::string name = {};
  std::string job_id = {};
  std::string sha256 = {};  // It covers the image file, not its base64 or JSON.
};

Identity identify(const Blob& payload);

}  // namespace hyps::image

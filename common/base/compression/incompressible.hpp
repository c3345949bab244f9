// Recognises data on which even a trial of compression would be wasted.
#pragma once

#include "common/base/blob.hpp"

namespace hyps::compression {

// Most inputs are JPEG files.
inline bool is_incompressible(const Blob& start) {
  return start.text().starts_with("\xff\xd8\xff");
}

}  // namespace hyps::compression

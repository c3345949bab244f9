// EXIF's orientation tag: how a picture is to be turned to be seen upright.
#pragma once

#include "common/base/blob.hpp"

namespace hyps::image {

// 1 to 8. 1, as stored, where the JPEG, PNG or WebP has no EXIF block, or one that cannot be read.
int orientation_in(const Blob& file);

}  // namespace hyps::image

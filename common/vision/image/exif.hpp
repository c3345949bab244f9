// EXIF's orientation tag: how a picture is to be turned to be seen upright.
#pragma once

#include "common/base/blob.hpp"

namespace hyps::image {

// 1 to 8. 1, as stored, where the JPEG, PNG, WebP or TIFF has no such tag that can be read.
int orientation_in(const Blob& file);

}  // namespace hyps::image

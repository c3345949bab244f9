// A part of an image as a file of its own.
#pragma once

#include "common/vision/image/region.hpp"

namespace hyps::image {

// A JPEG of this rectangle of the stored pixels. Errors: invalid, also if it is not inside them.
Result<std::string> cut_out(const Blob& file, const Rect& part);

}  // namespace hyps::image

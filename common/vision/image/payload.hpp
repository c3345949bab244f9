// Image files as cameras and scripts send them: as text, or several in a row.
#pragma once

#include <vector>

#include "common/base/blob.hpp"

namespace hyps::image {

// The image file within base64 text or a `data:` URL, which may be percent-encoded or a string
// anywhere in JSON. Any other payload is returned unchanged.
Blob without_base64(const Blob& payload);
bool looks_like_json(const Blob& payload);

// The size of a JPEG without what follows its first image, such as a motion photo's video.
std::size_t end_of_jpeg(const Blob& file);

// The number of frames in a Motion JPEG stream, and 1 for anything else. Phones append gain maps
// and depth maps to their photos, which have an EXIF block or declare them (MPF).
std::size_t count_jpeg_frames(const Blob& payload);

// Splits concatenated JPEGs. A photo's thumbnails and auxiliary images (MPF) stay with it. Any
// other payload is returned as the only element.
std::vector<Blob> split_jpegs(const Blob& payload);

}  // namespace hyps::image

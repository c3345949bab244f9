#pragma once

#include "common/vision/image/image.hpp"

namespace hyps::image {

// Like to_jpeg(), but without chroma subsampling. At a network's own input size, subsampling
// changed a detector's scores by up to 0.13. The file is about a quarter larger.
Result<std::string> to_full_chroma_jpeg(const Image& image);

}  // namespace hyps::image

// Makes an image file small enough to be sent.
#pragma once

#include <cstdint>

#include "common/base/blob.hpp"
#include "common/base/result.hpp"

namespace hyps::image {

// Returns a file of at most `max_bytes` with the same width, height and orientation, so that
// coordinates in a result refer to the original. It is the file itself, or a JPEG without what
// follows its image, or else a new JPEG of the best quality that fits. Decoding may take
// `memory_bytes`, and `stated_bits` is the model's Preprocess::bits. Errors are those of
// preprocess(), and invalid if no quality fits.
Result<Blob> recompress(const Blob& file, std::size_t max_bytes, std::int64_t memory_bytes,
                        int stated_bits = 0);

}  // namespace hyps::image

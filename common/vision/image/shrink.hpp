// A small copy of a picture, for people to look at.
#pragma once

#include <cstdint>
#include <string>

#include "common/base/blob.hpp"
#include "common/base/result.hpp"

namespace hyps::image {

// A JPEG of it as it is seen, no side of which is longer than `longest_side`. The picture is never
// in memory as a whole, but for a few kinds of files (README.md). Errors and `most_bytes` as of
// decode().
Result<std::string> shrink(const Blob& file, std::int64_t longest_side, std::int64_t most_bytes);

}  // namespace hyps::image

// Expands the pixels of run-length encoded BMP files, which stb_image does not read.
#pragma once

#include <string>
#include <string_view>

#include "common/base/result.hpp"
#include "common/vision/image/decoders.hpp"

namespace hyps::image {

// Returns one palette index per pixel, with the rows in the file's order. Skipped pixels get index
// 0. REQUIRES: `bits` is 4 or 8. Errors: invalid.
Result<std::string> expand_bmp_runs(std::string_view runs, unsigned bits, const Size& size);

}  // namespace hyps::image

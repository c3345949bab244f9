// The binary form of Progress::regions. Each row is five little-endian 32-bit integers: the
// version and the count in the header, and x, y, width and height in the others. The rest are 0.
#pragma once

#include <vector>

#include "common/base/blob.hpp"
#include "common/vision/image/region.hpp"

namespace hyps::regions {

inline constexpr std::size_t kRowBytes = 20;

Blob table_of(const std::vector<image::Rect>& rows);
// Errors: invalid.
Result<std::vector<image::Rect>> rows_of(const Blob& table);

}  // namespace hyps::regions

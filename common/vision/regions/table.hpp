// The binary form of Progress::regions. Each row is five little-endian 32-bit integers: the
// version and the count in the header, and x, y, width and height in the others. The rest are 0.
#pragma once

#include <vector>

#include "common/vision/regions/regions.hpp"

namespace hyps::regions {

Blob table_of(const std::vector<image::Rect>& rows);
// Errors: invalid, also unless there are `count` rows.
Result<std::vector<image::Rect>> rows_of(const Blob& table, std::size_t count);

}  // namespace hyps::regions

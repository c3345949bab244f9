// Unnamed files for what decoding cannot keep in memory.
#pragma once

#include <cstdint>
#include <string>

#include "common/base/result.hpp"

namespace hyps::image {

// $TMPDIR or /var/tmp, because /tmp is in memory on some systems.
std::string temporary_folder();

// Returns a descriptor, which the caller closes, if the disk has space for `bytes`. Errors: io.
Result<int> open_temporary_file(std::int64_t bytes);

}  // namespace hyps::image

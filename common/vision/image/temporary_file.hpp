// Unnamed files for what decoding cannot keep in memory.
#pragma once

#include <cstdint>
#include <string>

#include "common/base/descriptor.hpp"
#include "common/base/result.hpp"

namespace hyps::image {

// $TMPDIR or /var/tmp, because /tmp is in memory on some systems.
std::string temporary_folder();

// Succeeds if the disk has space for `bytes`. Errors: io.
Result<Descriptor> open_temporary_file(std::int64_t bytes);

}  // namespace hyps::image

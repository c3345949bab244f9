// Unnamed files for data that does not fit in memory.
#pragma once

#include <cstdint>
#include <string>

#include "common/base/blob.hpp"
#include "common/base/descriptor.hpp"
#include "common/base/result.hpp"

namespace hyps {

// $TMPDIR or /var/tmp, because /tmp is in memory on some systems.
std::string temporary_folder();

// Succeeds if the disk has space for `bytes`. Errors: io.
Result<Descriptor> open_temporary_file(std::int64_t bytes);

// A copy that is mapped from such a file, so that the kernel can evict it. Errors: io.
Result<Blob> copy_to_disk(std::span<const std::byte> bytes);

}  // namespace hyps

// Image files that are too large to be sent as they are.
#pragma once

#include "common/base/blob.hpp"
#include "common/base/result.hpp"

namespace hyps::cli {

inline constexpr std::size_t kMaxImageFileBytes = 256U << 20U;

// Returns an input that the hub accepts by default. A larger image is compressed, and keeps its
// width and height. `stated_bits` is the model's Preprocess::bits. Errors: invalid, also for a
// tensor that is too large.
Result<Blob> fit_for_sending(const Blob& input, int stated_bits);

}  // namespace hyps::cli

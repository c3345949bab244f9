// Tells the hub which images a worker of an earlier release may refuse although they are intact.
#pragma once

#include "common/base/blob.hpp"

namespace hyps::image {

// Whether the payload has a valid header of an image that workers before 0.7.0 cannot read, or for
// which they may lack the memory because they do not borrow any. It decodes no pixels.
bool needs_recent_decoders(const Blob& payload);

}  // namespace hyps::image

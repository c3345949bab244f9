// Pictures to try things on where no photographs are.
#pragma once

#include <vector>

#include "common/base/blob.hpp"

namespace hyps::exposure {

// Discs of all sizes that cover each other ("dead leaves"): edges and plain faces as photographs
// have them. PPM files, always the same ones.
std::vector<Blob> leaves(int count);

}  // namespace hyps::exposure

// How well a picture can be guessed from a feature map that was made from it. See README.md.
#pragma once

#include <vector>

#include "common/plan/exposure/pair.hpp"

namespace hyps::exposure {

// The part of the pictures' light and dark, 0 to 1, that a linear guess from the maps finds in
// those that it was not fitted to. REQUIRES: at least four pairs, of maps of one shape.
double guessed_part(const std::vector<Pair>& pairs);

}  // namespace hyps::exposure

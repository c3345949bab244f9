// The feature maps of the toy models: text encoded as floats, with two numerics fingerprints.
#pragma once

#include <string>

namespace hyps::sim {

// Turns any bytes into plausible floats with fingerprint 0.
std::string floats_of(std::string text);
// Fingerprints 0 and 1 differ by one bit in each float, and by more in those that are nearly zero.
std::string made_in(int arithmetic, std::string tensor);
// The tensor as a worker with fingerprint 0 would have computed it.
std::string canonical(std::string tensor);

}  // namespace hyps::sim

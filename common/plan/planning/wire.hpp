// What feature maps come to on links that compress them (private to this folder).
#pragma once

#include <string>

#include "common/plan/planning/planning.hpp"

namespace hyps::planning {

// Of its size, by what made it. A map that the device knows nothing of goes as it is.
double part_on_its_way(const cnn::Value& map, const Device& device);

// The size of its checkpoint, which is always compressed.
double stored_bytes_of(const cnn::Value& map, const Device& device);

// How long a map takes that comes to `part` of its size where a link compresses it, at so many
// seconds a byte: fast links do not.
double moving_s(double bytes, double part, double byte_s);

}  // namespace hyps::planning

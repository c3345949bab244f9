// What a partition gives of a map that was cut: a slice, a band of rows, or a cell of a grid.
#pragma once

#include <optional>

#include "common/base/blob.hpp"
#include "common/plan/partition/plan.hpp"

namespace hyps::partition {

// Its elements, out of the whole map's. `value` is an output of `maker`, which is the
// plan's. nullopt: a map of this size has no such piece.
std::optional<Blob> piece_of(const Blob& whole, const cnn::Value& value, const Partition& maker,
                             const Plan& plan);

}  // namespace hyps::partition

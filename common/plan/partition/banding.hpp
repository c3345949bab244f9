// Rewrites a plan so that feature maps travel to tiles in bands (bands.hpp).
#pragma once

#include <map>

#include "common/plan/partition/bands.hpp"

namespace hyps::partition {

// A further message costs the hub and its link about as much as so many bytes.
inline constexpr std::int64_t kBytesOfMessage = 32 << 10;

// The cost and activation bytes of one graph's partitions. A search meets each of them many times.
using FootprintCache = std::map<std::string, std::pair<cnn::Cost, std::int64_t>>;

// Has the maps that only the tiles of one group take travel in bands, where that saves bytes and
// every partition still fits the plan's threshold: of the tiles of a group before it a tile takes
// the rows that it needs, or at least no other tiles. Nothing else changes. REQUIRES: the plan is
// of this graph.
void add_bands(const cnn::Graph& graph, Plan& plan, std::int64_t bytes_of_message = kBytesOfMessage,
               FootprintCache* cache = nullptr);

}  // namespace hyps::partition

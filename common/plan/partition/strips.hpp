// Tiles that compute their first layers some rows at a time, so that the maps of these, which are
// the largest, are never there as a whole.
#pragma once

#include "common/model/cnn/graph.hpp"
#include "common/plan/partition/tile_graph.hpp"

namespace hyps::partition {

inline constexpr int kMostStrips = 4;

// As append_tile, up to the first node that gives a map of half the size or less in so many strips,
// which are joined there. False also where there is no such node.
bool append_tile_in_strips(const cnn::Graph& graph, cnn::Range nodes, const Cell& cell,
                           const std::string& output, const Regions& given, int strips,
                           cnn::Graph& part);

}  // namespace hyps::partition

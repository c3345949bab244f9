// The graph of one tile (private to this folder): nodes cut down to a band of rows of their result.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "common/model/cnn/graph.hpp"
#include "common/model/cnn/region.hpp"
#include "common/plan/partition/bands.hpp"

namespace hyps::partition {

// Tiles are bands of rows, or cells of a grid, whose rows count likewise.
inline constexpr int kTileAxis = kBandAxis;

// Regions of values that come from outside, by name.
using Regions = std::map<std::string, cnn::Region>;

// Adds the node that joins pieces along an axis. REQUIRES: there is at least one.
void append_join(std::vector<std::string> pieces, std::int64_t axis, const std::string& output,
                 cnn::Graph& part);

// What is taken of one axis of a value.
struct Cut {
  std::int64_t axis = 0;
  cnn::Range range;
};
// Adds the node that makes `output` of these parts of a value. REQUIRES: there are some.
void append_crop(const std::string& value, const std::vector<Cut>& cuts, const std::string& output,
                 cnn::Graph& part);

// The region of the last node's first output that is this cell. Empty: there is none.
cnn::Region region_with(const cnn::Graph& graph, cnn::Range nodes, const Cell& cell);

// A strip of a feature map inside a group, which one tile has and its neighbour needs.
struct Border {
  std::string value;
  cnn::Region region;
  std::string tensor;  // Its name in the graphs of both tiles.
};
struct Exchange {
  Regions own;  // For values with taken borders, the region that the borders surround.
  std::vector<Border> taken;
  std::vector<Border> given;
};

// What the tile below needs. Empty: no such tile can be had. REQUIRES: as there.
Regions needed_by_tile(const cnn::Graph& graph, cnn::Range nodes, const Cell& cell);

// Adds to `part` the nodes that compute this cell of the first output of the last node of
// `nodes`, as `output`, and their weights. What comes from outside they take under its own name,
// and crop: a region of it where `given` says so, else the whole. False where no such tile can be
// had, or needs more than it is given; `part` is then of no use. REQUIRES: infer_shapes(graph)
// succeeded.
bool append_tile(const cnn::Graph& graph, cnn::Range nodes, const Cell& cell,
                 const std::string& output, const Regions& given, cnn::Graph& part,
                 const Exchange& exchange = {});

}  // namespace hyps::partition

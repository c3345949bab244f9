// Which borders the tiles of a group exchange to avoid computing their overlaps twice (README.md,
// "Reuse of overlaps"). Private to this folder.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/plan/partition/tile_graph.hpp"

namespace hyps::partition {

// The borders that one tile gives to another. They travel as one flat tensor.
struct Overlap {
  cnn::Value value;
  std::vector<Border> borders;
};

// Borrows the graph and the plan.
class ReuseGrid {
 public:
  // `nodes` are those of the group.
  ReuseGrid(const cnn::Graph& graph, const Plan& plan, cnn::Range nodes);

  // The number of the tile's two grid coordinates that are odd. A tile takes overlaps only from
  // tiles of a lower stage.
  [[nodiscard]] int stage(std::size_t tile) const;
  std::vector<Overlap> taken_by(std::size_t tile);
  std::vector<Overlap> given_by(std::size_t tile);

  // As append_tile(), and it also produces the overlaps that the tile gives. If `reuses`, it reads
  // those that the tile takes.
  bool append_tile(std::size_t tile, bool reuses, const std::string& output, const Regions& given,
                   cnn::Graph& part);

 private:
  struct Geometry {
    Regions held;  // What the tile has of each value when it reuses, borders included.
    Regions own;   // As in Exchange.
    std::map<std::size_t, std::vector<Border>> taken;  // By neighbour.
  };

  const Geometry& geometry_of(std::size_t tile);
  cnn::Region narrow(std::size_t tile, std::size_t axis, const std::string& value,
                     cnn::Region needed, Geometry& geometry);
  [[nodiscard]] bool is_odd(std::size_t tile, std::size_t axis) const;
  [[nodiscard]] std::optional<std::size_t> neighbour(std::size_t tile, std::size_t axis,
                                                     bool after) const;
  [[nodiscard]] Overlap overlap(std::size_t from, std::size_t to,
                                std::vector<Border> borders) const;

  const cnn::Graph& graph_;
  const cnn::Range nodes_;
  std::vector<const Partition*> tiles_;  // Row by row.
  std::size_t columns_ = 0;
  std::map<std::size_t, Geometry> geometries_;
};

}  // namespace hyps::partition

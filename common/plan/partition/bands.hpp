// Bands: rows of a map that travel by themselves. Tiles need some rows of their group's input, not
// all of it; so who makes the map gives it in bands, and each tile takes those that it needs.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "common/model/cnn/graph.hpp"
#include "common/model/cnn/region.hpp"
#include "common/plan/partition/plan.hpp"

namespace hyps::partition {

inline constexpr int kBandAxis = 2;  // rows, as tiles have them

// What a tile computes of its group's result.
struct Cell {
  cnn::Range rows;
  cnn::Range columns = {};  // empty: all
  bool operator==(const Cell&) const = default;
};
// REQUIRES: it is a tile.
Cell cell_of(const Partition& tile);

// A band's name says what it is, whatever the plan: "T#12-40" are rows 12 to 39 of T,
// "T#12-40x0-19" a cell of a grid, columns 0 to 18 of these.
struct Band {
  std::string whole;
  cnn::Range rows;
  cnn::Range columns = {};  // empty: all
};
std::string name_of(const Band& band);
std::optional<Band> band_of(const cnn::Value& value);
std::optional<Band> band_named(const std::string& name);  // whatever its shape

// What ingest gives, as the network takes it: bands that follow each other are one map.
std::vector<cnn::Value> joined_bands(const std::vector<cnn::Value>& values);
// The other way round. REQUIRES: one tensor for each of joined_bands(values), of its shape.
std::vector<cnn::Tensor> cut_into_bands(const std::vector<cnn::Value>& values,
                                        const std::vector<cnn::Tensor>& tensors);
// And back; cells of a grid too. REQUIRES: a tensor for each of the values, of its shape.
std::vector<cnn::Tensor> join_bands(const std::vector<cnn::Value>& values,
                                    const std::vector<cnn::Tensor>& tensors);

bool gives_bands(const Partition& partition);

}  // namespace hyps::partition

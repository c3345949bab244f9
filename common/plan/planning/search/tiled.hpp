// Tiles for speed (private to this folder): one image is answered sooner where several devices
// compute bands of it at the same time.
#pragma once

#include "common/plan/planning/search/order.hpp"

namespace hyps::planning {

struct TileSearch {
  // Of fused layers. `reusing` is one group whose tiles reuse their overlaps, and `any` is the
  // faster of that and `several`.
  enum class Groups { any, several, one, reusing, per_layer };
  Groups groups = Groups::any;
  bool is_fixed = false;     // The tiles are even, and each names its worker.
  bool is_required = false;  // Tiles are wanted even if they are slower.
};

// `plain`, or a plan with tiles that is predicted to answer clearly sooner; by a strategy that asks
// for tiles: the best one with them, if there is any. Groups begin and end where maps are small.
partition::Plan with_tiles(const Order& order, partition::Plan plain, const TileSearch& search);

}  // namespace hyps::planning

// Two tiers (private to this folder): an end device and an edge device. How others share a network
// out between them. Numbers only.
#pragma once

#include <cstddef>
#include <vector>

namespace hyps::planning {

struct Tiers {
  struct Map {
    double there_s = 0;  // from the end device to the edge device
    double back_s = 0;
    std::size_t maker = 0;  // a layer
    std::vector<std::size_t> readers;
  };
  std::vector<double> end_s;   // [layer]; infinite: it may not have it
  std::vector<double> edge_s;  // likewise
  std::vector<Map> maps;       // what layers give each other
};

using OnEdge = std::vector<bool>;  // [layer]

struct TierLoad {
  double end_s = 0;
  double moving_s = 0;
  double edge_s = 0;

  [[nodiscard]] double sum_s() const { return end_s + moving_s + edge_s; }
  [[nodiscard]] double longest_s() const;
};
TierLoad load_of(const Tiers& tiers, const OnEdge& on_edge);

// Neurosurgeon (Kang et al., ASPLOS 2017): the first layers on the end device, the others on the
// edge device. A graph is taken as the chain of its layers. The cut with the least sum.
OnEdge best_single_cut(const Tiers& tiers);

// DADS (Hu et al., INFOCOM 2019), lightly loaded: the least sum of all ways, by a minimum cut.
// REQUIRES: one of the two may have each layer.
OnEdge least_sum(const Tiers& tiers);
// Heavily loaded: the longest of computing here, moving and computing there is what bounds a
// stream. Of several minimum cuts that weigh them differently the best; that of equal weights is
// among them, so it is at most three times the least.
OnEdge least_longest(const Tiers& tiers);

}  // namespace hyps::planning

#include "common/plan/planning/baselines/tiers.hpp"

#include <algorithm>
#include <array>
#include <limits>

#include "common/plan/planning/baselines/max_flow.hpp"

namespace hyps::planning {

namespace {

constexpr double kForbidden = std::numeric_limits<double>::infinity();

// Each map has two nodes: one that is on the edge's side if any reader is, one that is on the end's
// side if any reader is. So a map that crosses counts once, however many read it there.
OnEdge minimum_cut(const Tiers& tiers, const TierLoad& weights) {
  const std::size_t layers = tiers.end_s.size();
  const std::size_t end = layers + 2 * tiers.maps.size();
  const std::size_t edge = end + 1;
  FlowNetwork flow(edge + 1);
  for (std::size_t i = 0; i < layers; ++i) {
    flow.add_edge(end, i, tiers.edge_s[i] * weights.edge_s);  // is cut if i is on the edge's side
    flow.add_edge(i, edge, tiers.end_s[i] * weights.end_s);
  }
  for (std::size_t m = 0; m < tiers.maps.size(); ++m) {
    const auto& map = tiers.maps[m];
    const std::size_t there = layers + 2 * m;
    const std::size_t back = there + 1;
    flow.add_edge(map.maker, there, map.there_s * weights.moving_s);
    flow.add_edge(back, map.maker, map.back_s * weights.moving_s);
    for (const std::size_t reader : map.readers) {
      flow.add_edge(there, reader, kForbidden);
      flow.add_edge(reader, back, kForbidden);
    }
  }
  OnEdge on_edge = flow.cut(end, edge);
  on_edge.resize(layers);
  on_edge.flip();
  return on_edge;
}

}  // namespace

double TierLoad::longest_s() const { return std::max({end_s, moving_s, edge_s}); }

TierLoad load_of(const Tiers& tiers, const OnEdge& on_edge) {
  TierLoad load;
  for (std::size_t i = 0; i < on_edge.size(); ++i) {
    (on_edge[i] ? load.edge_s : load.end_s) += on_edge[i] ? tiers.edge_s[i] : tiers.end_s[i];
  }
  for (const auto& map : tiers.maps) {
    const bool from_edge = on_edge[map.maker];
    const bool crosses =
        std::any_of(map.readers.begin(), map.readers.end(),
                    [&](std::size_t reader) { return on_edge[reader] != from_edge; });
    if (crosses) load.moving_s += from_edge ? map.back_s : map.there_s;
  }
  return load;
}

OnEdge best_single_cut(const Tiers& tiers) {
  const std::size_t layers = tiers.end_s.size();
  OnEdge best;
  double least_s = kForbidden;
  for (std::size_t cut = 0; cut <= layers; ++cut) {
    OnEdge on_edge(layers, true);
    std::fill(on_edge.begin(), on_edge.begin() + static_cast<std::ptrdiff_t>(cut), false);
    const double sum_s = load_of(tiers, on_edge).sum_s();
    if (!best.empty() && sum_s >= least_s) continue;
    best = std::move(on_edge);
    least_s = sum_s;
  }
  return best;
}

OnEdge least_sum(const Tiers& tiers) { return minimum_cut(tiers, {1, 1, 1}); }

OnEdge least_longest(const Tiers& tiers) {
  constexpr std::array<double, 6> kWeights{0.1, 0.3, 0.7, 1, 2, 5};
  OnEdge best = least_sum(tiers);
  for (const double end : kWeights) {
    for (const double edge : kWeights) {
      OnEdge on_edge = minimum_cut(tiers, {end, 1, edge});
      if (load_of(tiers, on_edge).longest_s() < load_of(tiers, best).longest_s()) {
        best = std::move(on_edge);
      }
    }
  }
  return best;
}

}  // namespace hyps::planning

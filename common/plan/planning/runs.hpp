// Runs (private to this folder): a network cut into runs of consecutive layers and shared out among
// any number of devices, so that one image costs least. Numbers only.
#pragma once

#include <algorithm>
#include <cstddef>
#include <optional>
#include <vector>

#include "common/plan/partition/stretches.hpp"

namespace hyps::planning {

struct Network {
  std::vector<std::vector<partition::Stretch>> stretches;  // [begin][end - begin - 1]
  std::vector<std::vector<std::size_t>> makers;  // [layer]: whose maps it reads, all earlier ones

  [[nodiscard]] std::size_t size() const { return stretches.size(); }
};

struct Crew {
  std::vector<std::vector<double>> layer_s;  // [device][layer]; infinite: it may not have it
  std::vector<std::int64_t> memory_bytes;    // [device]
  std::vector<double> sending_s;             // [device]: what a byte takes to the hub
  std::vector<double> arriving_s;            // [device]: and from there
  std::vector<std::vector<bool>> forbidden;  // [from][to]: no map may; empty: all may
  std::vector<double> hop_s;  // [device]: a run there waits so long for its first byte

  [[nodiscard]] std::size_t size() const { return memory_bytes.size(); }
  // Of a byte to another device: a map goes on while it arrives at the hub.
  [[nodiscard]] double passing_s(std::size_t from, std::size_t to) const {
    return std::max(sending_s[from], arriving_s[to]);
  }
};

struct Run {
  std::size_t begin = 0;  // layers [begin, end)
  std::size_t end = 0;
  std::size_t device = 0;
};

struct Runs {
  std::vector<Run> runs;
  double cost_s = 0;
  double at_least_s = 0;  // proved: no way to share it out costs less
};

// One run is computed after another, each when it has all its inputs: what an image costs is the
// sum of hops, bytes taken and layers. Who has made the last map goes on at once, while it is
// stored, with a run that takes nothing else: that costs the longer of computing (and kChainedHop)
// and of hop and bytes, of which kSmallBytes cost nothing. What a device has must fit its memory
// together.
//
// Without that last rule the best way is found by dynamic programming, from the last layer
// backwards, over every end of the next run and every device. With it, memory gets prices that make
// crowded devices dearer (a Lagrangian relaxation), which gives a bound, and a search looks for the
// best way in the order of that bound. Where the search ends by itself cost_s == at_least_s; on a
// large network it may be stopped before, and the two say how far from the best the answer can be.
// nullopt: nothing was found.
inline constexpr std::size_t kMostSteps = 400'000;  // of the search; some milliseconds
// Results up to here leave together with what their worker has made of them
// (common/cluster/messaging, parcels).
inline constexpr std::int64_t kSmallBytes = 16 << 10;
std::optional<Runs> best_runs(const Network& network, const Crew& crew,
                              std::size_t most_steps = kMostSteps);

}  // namespace hyps::planning

// The numbers that those who share a network out work with (private to this folder), and the one
// place where they ask what things cost.
#pragma once

#include <vector>

#include "common/plan/partition/stretches.hpp"
#include "common/plan/planning/planning.hpp"
#include "common/plan/planning/runs.hpp"

namespace hyps::planning {

// The layers that are shared out, and before them one that reads the picture: a run of its own.
std::vector<partition::Layer> shared_layers_of(const cnn::Graph& graph);

// Of these layers: what a device takes for each as a part of a V-partition, and what a byte takes
// between two devices.
Crew crew_of(const cnn::Graph& graph, const std::vector<partition::Layer>& layers,
             const std::vector<Device>& devices, const Link& link);

// `most_bytes`: of a partition. A layer that is larger and can be sliced is a run of its own that
// takes no memory: its slices find their places later. A map counts with its fraction in
// `parts`, or else whole.
Network network_of(const cnn::Graph& graph, const std::vector<partition::Layer>& layers,
                   std::int64_t most_bytes, const MapParts& parts);

// Whose partitions are chosen: each is a run of its own.
Network network_of(const partition::Plan& plan, const std::vector<Device>& devices);
Crew crew_of(const partition::Plan& plan, const std::vector<Device>& devices, const Link& link);

std::size_t maker_of(const partition::LayerMap& map);

}  // namespace hyps::planning

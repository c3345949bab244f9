// Toy models that run on windows and crops. Each step hashes all its inputs, so a missing, stale or
// misplaced region changes the result. It can change the number of crops too.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "common/base/blob.hpp"
#include "common/plan/partition/plan.hpp"

namespace hyps::sim {

// Four different models: windows, windows and crops, crops of the whole image, and windows with two
// second models.
std::vector<partition::Plan> region_shapes(const partition::Replication& replication);

// The plan's partitions, with each region partition replaced by all its possible numbered tasks.
std::vector<partition::Partition> numbered_tasks(const partition::Plan& plan);

// Runs a numbered task, or a partition with the inputs that a worker gives it.
std::map<std::string, Blob> compute_regions(const partition::Partition& partition,
                                            const std::map<std::string, Blob>& inputs,
                                            int arithmetic);

// The oracle: the tensor's values for this image in those models, with fingerprint 0.
std::vector<std::string> region_tensors_of(const std::string& image, const std::string& tensor);

}  // namespace hyps::sim

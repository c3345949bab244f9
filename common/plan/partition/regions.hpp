// Plans that run whole networks on windows and crops of the image (README.md, "Regions").
#pragma once

#include <string>
#include <vector>

#include "common/plan/partition/plan.hpp"

namespace hyps::partition {

inline constexpr int kMaxRegions = 100;       // One network sees at most this many in an image.
inline constexpr int kMaxRegionNetworks = 9;  // The first model and eight more.

// A list of regions has one row as a header, and one for each region.
inline constexpr std::uint64_t kRegionRowBytes = 20;
// A worker gives a numbered task this further input: its number, in decimal digits.
inline constexpr const char* kNumberTensor = "@number";

struct RegionNetwork {
  std::string name;
  Partition whole;  // The network as one V-partition.
  int max_regions = 0;
};

// With a vote, each task returns the network's outputs and `placement`, because only tensors can be
// compared within a tolerance. Otherwise it returns its result.
std::vector<Partition> region_partitions(const std::vector<RegionNetwork>& networks,
                                         const Replication& replication,
                                         const cnn::Value& placement);
// The network's own name for an output that such a task returns.
std::string network_output_name(const std::string& tensor);

bool has_regions(const Plan& plan);
bool is_region_list(const std::string& tensor);
// Whether the partition belongs to a plan with regions, and so needs the `regions` capability.
bool uses_regions(const Partition& partition);

// Part of check(). It accepts any plan without regions.
Status check_regions(const Plan& plan);

}  // namespace hyps::partition

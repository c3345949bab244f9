// Runs networks on the real engine and takes the time of each layer.
#pragma once

#include <cstdint>
#include <vector>

#include "common/base/result.hpp"
#include "common/model/cnn/graph.hpp"
#include "common/model/engine/engine.hpp"
#include "common/plan/profile/measuring/samples.hpp"

namespace hyps::profile {

struct Device {
  int threads = 0;  // as the worker's engine has them
  engine::Kernels kernels = engine::Kernels::automatic;
};
// Whose samples belong together.
std::string name_of(const Device& device);

// A sample of each layer: of several runs the least processor time, which turns of other processes
// do not lengthen, and by how much these lengthened all runs together.
Result<std::vector<Sample>> measure(const cnn::Graph& graph, const Device& device);

// Of probe `number`, under the load that belongs to it.
Result<std::vector<Sample>> measure_probe(std::uint64_t number, const Device& device);

}  // namespace hyps::profile

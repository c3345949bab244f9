// What the processes of a scenario share.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "common/cluster/protocol/refs.hpp"
#include "common/plan/partition/plan.hpp"
#include "tests/sim/cluster/network.hpp"
#include "tests/sim/scenarios/hardware.hpp"

namespace hyps::sim {

struct Site {
  Site(std::uint64_t seed, bool keeps_history) : world(seed, keeps_history) {
    world.has_tiny_chunks = false;
    network.transit = [this](const std::string& client, bool up, std::size_t bytes) {
      return hardware.transit(client, up, bytes, world.clock.now());
    };
  }

  World world;
  Network network{world};
  Hardware hardware;
  std::map<ModelName, std::shared_ptr<const cnn::Graph>> graphs;
  std::map<PlanId, partition::Plan> plans;
  int evaluations = 0;  // How often the manager has looked for a better plan.
  int replans = 0;      // How often it has found one.
};

// No weights travel. The hub stores this file for every model and bundle, and a bundle's name for
// it is the size of the weights.
inline const Blob kPlaceholder = Blob::copy_of(std::string_view("weights"));
inline protocol::FileRef placeholder(const std::string& name) {
  return {name, kPlaceholder.size(), digest_of(kPlaceholder.bytes())};
}

}  // namespace hyps::sim

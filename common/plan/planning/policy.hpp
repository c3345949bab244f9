// Policy: how a plan runs. It is derived from the plan and its deployment, and never stored, so
// that predictions and placement cannot disagree (README.md, "Policy").
#pragma once

#include <vector>

#include "common/plan/planning/planning.hpp"

namespace hyps::planning {

// The default is an automatic plan in a cluster of this release.
struct Deployment {
  bool has_constraints = false;  // The user has tied partitions to workers.
  bool has_manual_cuts = false;
  bool serves_stream = false;
  bool may_copy_votes = true;  // A hub without `split-streams` would let every copy vote.
};

// The features without which a worker must not get the partitions of the safe zone.
struct Needs {
  bool picture = false;
  bool regions = false;

  [[nodiscard]] bool are_met_by(const Device& device) const;
  // Moves the devices that lack them out of the safe zone.
  [[nodiscard]] std::vector<Device> restrict(std::vector<Device> devices) const;
};

struct Policy {
  enum class Shape { uncut, split, regions };
  Shape shape = Shape::split;
  bool has_copies = false;
  Needs needs;
};

Policy policy_for(const partition::Plan& plan, const Deployment& deployment = {});

// Whether a network's first partition could decode the image on every worker of the safe zone.
bool can_all_decode(const std::vector<Device>& devices);

// Where the plan runs in an empty cluster, with its replicas and copies.
Placement place_alone(const partition::Plan& plan, const std::vector<Device>& devices,
                      const Deployment& deployment = {});

}  // namespace hyps::planning

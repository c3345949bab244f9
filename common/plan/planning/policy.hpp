// Policy: how a plan runs. It is derived from the plan and its deployment, and never stored, so
// that prediction, placement and dispatch cannot disagree (README.md, "Policy").
#pragma once

#include <vector>

#include "common/plan/planning/planning.hpp"

namespace hyps::planning {

// The default is an automatic plan in a cluster of this release.
struct Deployment {
  bool has_constraints = false;  // The user has tied partitions to workers.
  bool has_manual_cuts = false;
  bool serves_stream = false;
  // Without `split-streams`, a hub lets every copy vote, and refuses a network that decodes.
  bool has_split_streams = true;
  // Votes or spot checks compare results that may come from different decoders.
  bool compares_decoders = false;
  // The user wants the mode `all`, or the hub knows no other meaning of `majority`.
  bool asks_all_replicas = false;
};

// The features that a worker needs for a partition, or for the safe zone of a plan.
struct Needs {
  bool picture = false;
  bool regions = false;

  [[nodiscard]] bool are_met_by(const Device& device) const;
  // Moves the devices that lack them out of the safe zone.
  [[nodiscard]] std::vector<Device> restrict(std::vector<Device> devices) const;
};

struct Policy {
  enum class Shape { uncut, split, regions };
  // What limits the number of jobs that run at a time.
  enum class Admission { one_job, configured, credits, regions };

  Shape shape = Shape::split;
  bool network_decodes = false;
  bool has_copies = false;
  partition::Replication steps;  // The vote on ingest, joins and report.
  Needs needs;

  Admission admission = Admission::configured;
  bool is_for_stream = false;
  bool is_pipeline = false;      // It splits a network for a stream.
  bool overlaps_frames = false;  // Several frames of one camera may run at a time.
  bool scales_out = false;       // A backlog brings further workers.
  bool follows_sources = false;  // A source's own worker holds all unsliced partitions.
  bool times_steps = false;      // The times of its tasks correct the next plan.
  bool keeps_image = false;      // A worker keeps a job's image from one task to the next.
};

Policy policy_for(const partition::Plan& plan, const Deployment& deployment = {});

// Whether a network's first partition may decode the image, in place of ingest.
bool may_network_decode(const std::vector<Device>& devices, const Deployment& deployment = {});

// Why a device cannot run a partition, even if it holds no other.
enum class Obstacle { none, zone, release, memory };
Obstacle obstacle_to(const partition::Partition& part, const Device& device);
// A quarantined device may still hold replicas, whose votes do not count.
inline bool is_eligible(const partition::Partition& part, const Device& device) {
  return !device.quarantined && obstacle_to(part, device) == Obstacle::none;
}
// Whether only its memory could keep the device from being eligible.
bool is_allowed(const partition::Partition& part, const Device& device);

// Where the plan runs in an empty cluster, with its replicas, copies and reserves.
Placement place_alone(const partition::Plan& plan, const std::vector<Device>& devices,
                      const Deployment& deployment = {});

}  // namespace hyps::planning

// Policy: how a plan runs. It is derived from the plan and its deployment, and never stored, so
// that prediction, placement and dispatch cannot disagree (README.md, "Policy").
#pragma once

#include <vector>

#include "common/plan/planning/planning.hpp"

namespace hyps::planning {

// The default is an automatic plan.
struct Deployment {
  bool has_constraints = false;  // The user has tied partitions to workers.
  bool has_manual_cuts = false;
  bool serves_stream = false;
  // Votes or spot checks compare results that may come from different decoders.
  bool compares_decoders = false;
  bool asks_all_replicas = false;  // The user wants the mode `all`.
};

struct Policy {
  enum class Shape { uncut, split, regions };
  // What limits the number of jobs that run at a time.
  enum class Admission { one_job, configured, credits, regions };

  Shape shape = Shape::split;
  bool network_decodes = false;
  bool has_copies = false;
  partition::Replication steps;  // The vote on ingest, joins and report.
  bool needs_regions = false;    // See Device::runs_regions.

  Admission admission = Admission::configured;
  bool is_for_stream = false;
  bool is_pipeline = false;      // It splits a network for a stream.
  bool overlaps_frames = false;  // Several frames of one camera may run at a time.
  bool scales_out = false;       // A backlog brings further workers.
  bool follows_sources = false;  // A source's own worker holds all unsliced partitions.
  bool times_steps = false;      // The times of its tasks correct the next plan.
  bool keeps_image = false;      // A worker keeps a job's image from one task to the next.

  // Moves the devices that cannot run the plan's safe partitions out of the safe zone.
  [[nodiscard]] std::vector<Device> restrict(std::vector<Device> devices) const;
};

Policy policy_for(const partition::Plan& plan, const Deployment& deployment = {});

// Whether a network's first partition may decode the image, in place of ingest.
bool may_network_decode(const std::vector<Device>& devices, const Deployment& deployment = {});

// Why a device cannot run a partition, even if it holds no other.
enum class Obstacle { none, zone, nested, memory };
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

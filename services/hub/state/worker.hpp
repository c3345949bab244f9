// Worker: what the hub knows about one worker, and what that worker can run.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/cluster/messaging/stream_rate.hpp"
#include "common/cluster/protocol/worker.hpp"
#include "common/plan/planning/estimator.hpp"
#include "services/hub/state/credits.hpp"
#include "services/hub/state/detector.hpp"
#include "services/hub/state/plan_table.hpp"

namespace hyps::hub {

struct Worker {
  protocol::WorkerInfo info;
  bool online = false;
  bool known = false;  // heard since this hub came up, or told to be gone
  Detector detector;
  std::vector<PartitionName> loaded;  // "<plan>/<partition>"
  std::uint64_t resident_bytes = 0;
  std::string problem;
  std::vector<protocol::WorkerProblem> problems;
  std::vector<protocol::WorkerProblem> excused;  // It had these while it lacked their files.
  std::uint64_t replaced = 0;                    // the incarnation before
  std::optional<Milliseconds> twin_heard;        // when that one was heard all the same
  std::uint64_t arriving_rate = 0;               // bytes/s that its link brings; 0: not known
  protocol::Pace pace;
  std::map<ModelName, planning::ModelSpeed> model_speeds;
  bus::StreamRate sending;                       // of its link
  std::optional<protocol::Condition> condition;  // workers/telemetry.hpp
  planning::Device device;                       // Estimated from info, pace and condition.
  bool draining = false;                         // until its process starts anew (drain.hpp)
  std::set<std::string> sources;                 // that are its own
  Credits credits;                   // taken by tasks that are dispatched, voting or storing
  std::set<protocol::TaskKey> late;  // votes it owes that can no longer matter
  std::optional<protocol::TaskKey> straggles_with;  // given to another too; it may still have it
  std::set<Digest> lacks;                    // missing files of bundles that it has asked for
  std::optional<protocol::Assign> assigned;  // as last sent to this incarnation
  std::set<PartitionKey> reserves;           // It holds these only in reserve.
  std::optional<Milliseconds> slow_at;       // When a task last took far longer than it should.
  std::uint64_t weight_faults = 0;           // Its process has found this many changed weights.
  std::vector<Milliseconds> faults_at;       // The times of the latest ones.
  std::int64_t done = 0;
  std::int64_t compute_us = 0;
  double busy_ms = 0;  // It also covers votes, checks and attempts that were not stored.
};

struct Abilities {
  bool holds_partitions;  // The manager plans for it, and it loads bundles into its own memory.
  bool is_predictable;    // The cost model predicts its times, and learns from them.
  bool is_exact;      // It runs the deployed network itself, so its results and errors are final.
  bool queues_tasks;  // It takes several tasks ahead, and times them out itself.
};
// A device has the first three, and an accelerator's worker has the last.
Abilities abilities_of(const Worker& worker);
bool is_accelerator(const Worker& worker);

bool reports(const Worker& worker, protocol::ProblemCode code);
// The planner's rule, extended to fused tasks and accelerators. The hub applies it again, because a
// worker may have come back with less memory or outside the safe zone.
planning::Obstacle obstacle_to(const Worker& worker, const partition::Partition& partition);
inline bool may_run(const Worker& worker, const partition::Partition& partition) {
  return obstacle_to(worker, partition) == planning::Obstacle::none;
}
// As its last heartbeat says.
bool has_loaded(const Worker& worker, const PlanId& plan, const PartitionName& partition);
// Whether the worker cannot load the partition until a missing file is repaired.
bool lacks_bundle(const Worker& worker, const PlanState& plan, const PartitionName& partition);
// Whether the file belongs to a partition that is assigned to the worker.
bool may_read(const Worker& worker, const Digest& file);

template <typename Workers>
std::string names_of(const Workers& workers) {
  std::string names;
  for (const WorkerId& worker : workers) names += (names.empty() ? "" : ", ") + worker.text;
  return names;
}

std::vector<std::string> list_of(const auto& workers) {
  std::vector<std::string> names;
  names.reserve(workers.size());
  for (const WorkerId& worker : workers) names.push_back(worker.text);
  return names;
}

}  // namespace hyps::hub

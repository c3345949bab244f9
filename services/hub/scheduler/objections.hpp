// Why a worker may not have a task: the one place that knows. Who gives out work asks here, and who
// wonders why a task waits (hyps describe job).
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "services/hub/state/state.hpp"

namespace hyps::hub {

enum class Objection : std::uint8_t {
  // It cannot have a task of this partition: another worker is asked.
  offline,
  unassigned,  // it has not been told its work yet
  zone,
  nested,  // It is a nested cluster, and lacks a capability.
  memory,
  lacks_files,
  quarantined,
  set_aside,  // It is an accelerator that has not passed its tests, or that this job must avoid.
  // Nor this task:
  tried,       // The job is getting a second try on other workers.
  owes_votes,  // too many that do not matter any more: it is slow
  would_see,   // a result that it has still to vote on
  // It can, and not now: the task waits for it.
  suspect,  // one that may kill its workers is alone with a worker
  busy,
  none,
};
const char* to_string(Objection objection);  // "is offline"
constexpr bool passes_by_itself(Objection objection) { return objection >= Objection::suspect; }

// A replica is one of several that are compared: it may be in quarantine, for its vote counts for
// nothing then.
enum class As : std::uint8_t { alone, replica };

// Whether the task's job has been rejected by this worker, or by one that decodes no worse.
bool is_avoided(const Task& task, const Worker& worker);
// Whether the worker might decode an image that others have rejected.
bool may_decode(const Job::Detour& detour, const Worker& worker);

// The gravest objection.
Objection objection_to_partition(const State& s, const PlanState& plan,
                                 const partition::Partition& partition, const WorkerId& worker,
                                 As as);
Objection objection_to_task(const State& s, const Task& task, const WorkerId& worker, As as);

// The votes that the worker owes on the task's inputs. It could copy an output that it has seen.
std::vector<protocol::TaskKey> owed_votes(const State& s, const Task& task, const WorkerId& worker);
// Whether a worker that is not in quarantine, or a quorum of them, is there for the partition.
bool has_workers(const State& s, const PlanState& plan, const partition::Partition& partition);
// Whether the manager could give the partition to another worker than this one.
bool can_be_replaced(const State& s, const WorkerId& worker, const partition::Partition& partition);

// Why a job does not go on, for people: what stands against each worker of each partition that
// could be computed.
std::vector<std::string> hindrances(const State& s, const Job& job);

}  // namespace hyps::hub

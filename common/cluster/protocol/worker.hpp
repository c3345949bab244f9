// Between workers and the hub.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/blob.hpp"
#include "common/base/digest.hpp"
#include "common/base/ids.hpp"
#include "common/cluster/protocol/capabilities.hpp"
#include "common/cluster/protocol/failure.hpp"
#include "common/cluster/protocol/fields.hpp"
#include "common/cluster/protocol/refs.hpp"

namespace hyps::protocol {

struct WorkerInfo {
  WorkerId id;
  std::uint64_t incarnation = 0;  // random at each start of the process
  std::uint64_t memory_bytes = 0;
  std::uint32_t cores = 1;
  bool safe_zone = false;
  std::string isa;
  std::string arithmetic;       // The numerics fingerprint: equal ones compute identical bits.
  std::uint32_t max_batch = 1;  // tasks of one partition that it computes in one go
  std::vector<std::string> capabilities = {capability::kFusion, capability::kRegions};

  [[nodiscard]] bool can(std::string_view what) const {
    return std::ranges::count(capabilities, what) > 0;
  }
  HYPS_FIELDS(WorkerInfo, id, incarnation, memory_bytes, cores, safe_zone, isa, arithmetic,
              max_batch, capabilities)
};

// The worker's compute speed. It is part of Hello, and is sent alone when it has changed.
struct Pace {
  double gflops = 0;                // of convolutions, on one core
  double cores = 0;                 // that it may use; a control group may leave it a part of one
  std::string machine;              // who has the same shares its cores; empty: not known
  std::uint32_t machine_cores = 0;  // 0: not known
  HYPS_FIELDS(Pace, gflops, cores, machine, machine_cores)
};

// At each connect. The answer is Assign, and the unfinished tasks are sent again.
struct Hello {
  WorkerInfo info;
  Pace pace = {};
  std::vector<std::string> sources = {};  // Their images are computed on this worker first.
  HYPS_FIELDS(Hello, info, pace, sources)
};

enum class ProblemCode : std::uint8_t {
  other,
  under_voltage,
  thermal_throttling,
  corrupted_on_purpose,
  // These three name a partition.
  cannot_fetch,
  cannot_load,
  cannot_hold,
};
constexpr auto enum_names(ProblemCode /*code*/) {
  return std::array{"other",        "under_voltage", "thermal_throttling", "corrupted_on_purpose",
                    "cannot_fetch", "cannot_load",   "cannot_hold"};
}

struct WorkerProblem {
  ProblemCode code = ProblemCode::other;
  std::string message;
  PlanId plan = {};
  PartitionName partition = {};
  HYPS_FIELDS(WorkerProblem, ByName(code), message, plan, partition)
};

// The worker has found that a loaded weight had changed, and has loaded the partition again.
struct WeightFault {
  std::uint64_t number = 0;  // It counts the faults of this process. There is none if it is 0.
  PlanId plan = {};
  PartitionName partition = {};
  std::uint64_t intact_ms_ago = 0;  // The results since then are in doubt.
  HYPS_FIELDS(WeightFault, number, plan, partition, intact_ms_ago)
};

// Every second and whenever a partition was loaded or dropped; and every 200 ms on a connection of
// its own, at most once (bus::Pulse). It renews the leases of the tasks it lists.
struct Heartbeat {
  std::uint64_t incarnation = 0;
  std::vector<TaskKey> tasks = {};  // accepted and unfinished: receiving, waiting, computing,
                                    // or done and not yet acknowledged by Forget
  std::vector<PartitionName> loaded = {};  // "<plan>/<partition>", resident now
  std::uint64_t resident_bytes = 0;        // of loaded partitions
  std::string problem = {};                // why it cannot do its work; empty: all is well
  std::uint64_t arriving_rate = 0;         // bytes/s that its link brings; 0: not told
  // The hub reads these two only on the main connection.
  std::vector<WorkerProblem> problems = {};
  WeightFault fault = {};  // Several heartbeats repeat it, because any may be lost.
  HYPS_FIELDS(Heartbeat, incarnation, tasks, loaded, resident_bytes, problem, arriving_rate,
              problems, fault)
};

// The outputs travel as Chunk streams of the same task; order between them and this is free.
struct TaskDone {
  TaskKey task;
  Epoch epoch = 0;
  std::vector<TensorRef> outputs;
  std::uint64_t compute_us = 0;
  std::uint64_t load_us = 0;  // 0: the partition was resident
  Digest made_of;  // digest_of_inputs(Step::inputs); a task may be given again with others
  std::vector<Digest> secure_digests = {};  // One for each output, if the step asks for them.
  // It names whatever keeps these outputs from being near those of any other processor, such as
  // "int8 1x3x384x640". They can then be compared only with those of an equal fingerprint and text.
  std::string numerics = {};
  HYPS_FIELDS(TaskDone, task, epoch, outputs, compute_us, load_us, made_of, secure_digests,
              numerics)
};

struct TaskFailure {
  TaskKey task;
  Epoch epoch = 0;
  FailureCode code = FailureCode::task_failed;  // Or bad_input, no_memory or not_finite.
  std::string message;
  // Whether this worker would fail in the same way again.
  [[nodiscard]] bool is_permanent() const {
    return code == FailureCode::bad_input || code == FailureCode::no_memory ||
           code == FailureCode::not_finite;
  }
  HYPS_FIELDS(TaskFailure, task, epoch, ByName(code), message)
};

// An input that the step of this task calls shared is not here, and no task is about to get it:
// send the inputs.
struct Lacking {
  TaskKey task;
  Epoch epoch = 0;
  HYPS_FIELDS(Lacking, task, epoch)
};

// Whenever it has clearly changed: what a worker's link and neighbours leave it, for whoever plans.
struct Condition {
  std::uint64_t sending_rate = 0;   // bytes/s that its link takes; 0: not known. The hub sees that
  std::uint64_t arriving_rate = 0;  // and brings, which the worker sees; likewise
  double round_trip_s = 0;          // to the broker and back; likewise
  double slowdown = 1;              // so many times as long all takes, for other programs run too
  HYPS_FIELDS(Condition, sending_rate, arriving_rate, round_trip_s, slowdown)
};

// ---- hub → worker -------------------------------------------------------------------------

struct AssignedPartition {
  PlanId plan;
  PartitionName partition;
  std::string kind;  // partition::to_string(Kind)
  std::uint64_t memory_bytes = 0;
  std::vector<FileRef> files;  // its bundle
  Epoch epoch = 0;             // of this route
  Digest network = {};         // One of Assign::networks, or zero if only older jobs use the plan.
  HYPS_FIELDS(AssignedPartition, plan, partition, kind, memory_bytes, files, epoch, network)
};

// The whole of a worker's work; replaces what it had.
struct Assign {
  std::uint64_t incarnation = 0;  // meant for this one
  std::vector<AssignedPartition> partitions;
  // The last partitions are reserves. They rarely run, and so get only the memory that is left.
  std::uint32_t reserves = 0;
  // These identify the weights of all deployed models. The worker keeps what it has of them, even
  // while it is not assigned, and deletes its other files.
  std::vector<Digest> networks = {};
  HYPS_FIELDS(Assign, incarnation, partitions, reserves, networks)
};

// Consecutive tasks of a job for one worker (FORMAT.md, "Task assignments").
struct TaskAssignment {
  struct Enclosed {
    std::string tensor;
    Blob data;
    HYPS_FIELDS(Enclosed, tensor, data)
  };
  struct Step {
    TaskKey task;
    Epoch epoch = 0;
    // They travel as Chunk streams of the task. A step that reads the outputs of earlier steps has
    // none, because their digests are not known yet, and names its inputs in `shared`.
    std::vector<TensorRef> inputs = {};
    bool digests_only = false;  // No output returns until the step is assigned without this.
    std::vector<std::string> shared = {};  // Inputs that the worker has, and that are not sent.
    std::vector<std::string> kept = {};    // Outputs that do not return.
    bool wants_secure_digests = false;     // Each is the first 128 bits of an output's SHA-256.
    bool is_stored = false;  // The hub stores the outputs, so they should be compressed.
    // The tiny inputs of a chained step that no earlier step produces. `shared` names them too.
    std::vector<Enclosed> enclosed = {};

    [[nodiscard]] bool is_chained() const { return inputs.empty() && !shared.empty(); }
    HYPS_FIELDS(Step, task, epoch, inputs, digests_only, shared, kept, wants_secure_digests,
                is_stored, enclosed)
  };
  std::vector<Step> steps;
  HYPS_FIELDS(TaskAssignment, steps)
};

// The hub has the results (or wants them no more): forget the task.
struct Forget {
  TaskKey task;
  HYPS_FIELDS(Forget, task)
};

// Answered by Hello: a heartbeat came from a process that is not known to be there.
struct SayHello {
  bool operator==(const SayHello&) const = default;
  template <typename A>
  void serialize(A& /*a*/) {}
};

}  // namespace hyps::protocol

// Job: one image's passage through one plan, as the ledger knows it.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "common/base/blob.hpp"
#include "common/base/result.hpp"
#include "common/base/time.hpp"
#include "common/protocol/worker.hpp"
#include "services/hub/state/plan_table.hpp"
#include "services/hub/state/spot_check.hpp"
#include "services/hub/state/task.hpp"

namespace hyps::hub {

// One step in the life of a job (API.md, "Event").
struct TimelineEvent {
  std::uint64_t n = 0;
  std::int64_t unix_ms = 0;
  std::int64_t ms = 0;  // since acceptance
  std::string event = {};
  std::string partition = {};  // here and below: empty or nullopt means nothing for the event
  std::string worker = {};
  std::optional<double> compute_ms = {};
  std::optional<double> load_ms = {};
  std::string detail = {};
  // "stored": when the worker had its large inputs, and when it said that it had computed; `ms` is
  // when its outputs had come. Milliseconds since acceptance, as seen here.
  std::optional<std::int64_t> sent_at = {};
  std::optional<std::int64_t> computed_at = {};
};

// The pictures of one source for one model.
using Line = std::pair<ModelName, std::string>;

// Who asked, and where the answer goes.
struct Asker {
  std::string response_topic;  // empty: the model's output topic
  std::string correlation;
  bool operator==(const Asker&) const = default;
};
inline constexpr std::size_t kMaxAskers = 8;
inline constexpr std::size_t kMaxCorrelationBytes = 1024;

enum class JobState {
  accepting,  // not on disk yet: nothing is promised
  waiting,    // for its turn, or for its model's plan
  running,    // bound to a plan
  closing,    // its outcome is decided and is being written
  done,
  failed,
  superseded,  // by the next picture of its source, while it waited
};
const char* to_string(JobState state);            // as people see it
inline constexpr const char* kNewest = "newest";  // as people and records say `keeps_newest`
bool is_finished(JobState state);

// What is kept in memory of every job, finished ones included.
struct JobSummary {
  JobId id;
  ModelName model;
  PlanId plan;  // empty until it runs
  JobState state = JobState::accepting;
  bool is_promised = true;     // its image and record are synced: who asks may hear of it
  std::uint64_t sequence = 0;  // order of acceptance
  std::uint64_t ended = 0;     // order of ending, by the same counter
  std::int64_t accepted_unix_ms = 0;
  std::int64_t finished_unix_ms = 0;
  std::int64_t latency_ms = 0;
  std::int64_t recoveries = 0;
  std::int64_t votes = 0;       // verdicts
  std::int64_t stored = 0;      // partitions whose outputs are stored
  std::int64_t partitions = 0;  // of the plan
  Digest image;
  std::string error;
  std::optional<std::size_t> known_image;  // a spot check: nobody has asked for it
  std::string source;                      // whose picture it is; empty: nobody said
  bool keeps_newest = false;               // --keep newest
  bool is_durable = true;                  // If false, its records exist only in memory.
  bool keeps_outputs = false;   // Its raw outputs must reach the hub, so it is not fused.
  bool is_discoverable = true;  // The hub announces its source to Home Assistant. Not stored.
  JobId recomputes;             // The job whose outputs it computes again (recompute.hpp).
  JobId superseded_by;
  std::string name;  // of the picture, for people; empty: nobody said
  std::string best;  // JSON: of its answer what a list of jobs tells
};
// The hub created the job itself. It has no events and no published result.
inline bool is_internal(const JobSummary& job) {
  return job.known_image || !job.recomputes.empty();
}
inline Line line_of(const JobSummary& job) { return {job.model, job.source}; }
// Of one whose outcome is decided.
JobState outcome_of(const JobSummary& job);

struct HeldResult {  // See frame_order.hpp.
  Milliseconds deadline{0};
  std::function<void()> commit;
};

struct Job {
  JobSummary summary;
  std::vector<Asker> askers;
  std::vector<TimelineEvent> timeline;
  std::uint64_t next_event = 1;
  std::set<std::uint64_t> pending_events;  // Published when the write that they report completes.
  std::uint64_t place = 0;      // Orders waiting jobs by acceptance, and others by their start.
  Milliseconds accepted_at{0};  // on this process's steady clock
  std::map<std::string, protocol::TensorRef> stored;  // by tensor
  std::set<std::string> resident;   // Stored tensors that only their worker holds (resident.hpp).
  bool has_restarted = false;       // A resident tensor was lost, so all outputs go to the hub.
  const PlanState* plan = nullptr;  // The plan that summary.plan names, once the job is bound.
  std::vector<Task> tasks;          // as the plan's partitions
  std::map<std::size_t, Maker> made_by;  // stored outputs, by partition
  bool is_fused = false;                 // See fusion.hpp.
  std::string fused_deployment;  // Identifies the model's files if the outputs were not kept.
  std::optional<HeldResult> held_result;
  std::set<std::string> intermediates;  // Feature maps that are deleted with the job's result.
  bool remade = false;                  // a stored feature map was made once more
  std::string answer;                   // JSON; when closing
};

// A running job goes by this plan from now on; partitions whose outputs are stored count as done.
void bind_plan(Job& job, const PlanState& plan);
// The partition as the job runs it: a tile's inputs include the overlaps that it reuses.
const partition::Partition& partition_of(const Job& job, std::size_t index);
bool inputs_stored(const Job& job, const partition::Partition& partition);
// REQUIRES: they are stored.
std::vector<protocol::TensorRef> inputs_of(const Job& job, const partition::Partition& partition);
bool outputs_stored(const Job& job, const partition::Partition& partition);
protocol::TaskKey key_of(const Job& job, const partition::Partition& partition);

// A task with its job. REQUIRES: the job is bound to a plan.
template <typename JobType>
struct BasicTaskPlace {
  JobType* job;
  std::size_t index;

  [[nodiscard]] auto& task() const { return job->tasks[index]; }
  [[nodiscard]] const PlanState& plan() const { return *job->plan; }
  [[nodiscard]] const auto& partition() const { return partition_of(*job, index); }
  [[nodiscard]] protocol::TaskKey key() const { return key_of(*job, partition()); }
  [[nodiscard]] bool is_running() const { return job->summary.state == JobState::running; }
};
using TaskPlace = BasicTaskPlace<Job>;
using ConstTaskPlace = BasicTaskPlace<const Job>;

}  // namespace hyps::hub

// Job: one image's passage through one plan, as the ledger knows it.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "common/base/blob.hpp"
#include "common/base/result.hpp"
#include "common/base/time.hpp"
#include "common/cluster/protocol/states.hpp"
#include "common/cluster/protocol/worker.hpp"
#include "services/hub/state/plan_table.hpp"
#include "services/hub/state/spot_check.hpp"
#include "services/hub/state/task.hpp"

namespace hyps {
struct ImageResult;
}

namespace hyps::hub {

using protocol::EventKind;
using protocol::Failure;
using protocol::FailureCode;

// Describes a checkpoint, and outlives its data.
struct CheckpointNote {
  cnn::Value value;
  Digest digest;
};

// The workers that a vote or a start concerns.
struct EventFacts {
  std::vector<std::string> agree;
  std::vector<std::string> differ;
  std::string taken_from;
  bool operator==(const EventFacts&) const = default;
};

// One step in the life of a job (API.md, "Event").
struct TimelineEvent {
  std::uint64_t n = 0;
  std::int64_t unix_ms = 0;
  std::int64_t ms = 0;  // since acceptance
  EventKind event = EventKind::none;
  std::string partition = {};  // here and below: empty or nullopt means nothing for the event
  std::string worker = {};
  std::optional<double> compute_ms = {};
  std::optional<double> load_ms = {};
  std::string detail = {};
  // "stored": when the worker had its large inputs, and when it said that it had computed; `ms` is
  // when its outputs had come. Milliseconds since acceptance, as seen here.
  std::optional<std::int64_t> sent_at = {};
  std::optional<std::int64_t> computed_at = {};
  std::vector<CheckpointNote> checkpoints = {};
  EventFacts facts = {};  // The detail says the same in words.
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
protocol::JobState public_state(JobState state);
inline const char* to_string(JobState state) { return enum_name(public_state(state)); }
inline constexpr const char* kNewest = "newest";  // as people and records say `keeps_newest`
bool is_finished(JobState state);

// Why a job exists. The hub itself creates those from `spot_check` on.
enum class Purpose : std::uint8_t { user, recheck, spot_check, recomputation, sample, probation };

// What is kept in memory of every job, finished ones included.
struct JobSummary {
  JobId id;
  ModelName model;
  PlanId plan;           // empty until it runs
  std::string revision;  // The revision of that plan.
  JobState state = JobState::accepting;
  bool is_promised = true;         // its image and record are synced: who asks may hear of it
  std::uint64_t sequence = 0;      // order of acceptance
  std::uint64_t ended = 0;         // order of ending, by the same counter
  std::int64_t outbox_number = 0;  // Unless it is 0, the stored result is in the outbox.
  std::int64_t accepted_unix_ms = 0;
  std::int64_t finished_unix_ms = 0;
  std::int64_t latency_ms = 0;
  std::int64_t recoveries = 0;
  std::int64_t votes = 0;       // verdicts
  std::int64_t stored = 0;      // partitions whose outputs are stored
  std::int64_t partitions = 0;  // of the plan
  Digest image;
  std::string error;
  FailureCode error_code = FailureCode::none;
  Purpose purpose = Purpose::user;
  std::optional<std::size_t> known_image;  // The number of a spot check's image.
  std::string source;                      // whose picture it is; empty: nobody said
  bool keeps_newest = false;               // --keep newest
  bool is_durable = true;                  // If false, nothing of it is written.
  bool keeps_outputs = false;      // Its raw outputs must reach the hub, so it is not fused.
  bool keeps_checkpoints = false;  // Even the large ones outlive it.
  bool is_discoverable = true;     // The hub announces its source to Home Assistant. Not stored.
  JobId recomputes;                // The job whose outputs it computes again (jobs/outputs.hpp).
  std::string sample_for;  // The accelerator that its result tests (workers/accelerators.hpp).
  bool is_known_sample = false;  // Its image is that accelerator's known image.
  JobId superseded_by;
  std::string name;              // of the picture, for people; empty: nobody said
  std::string image_sha256;      // Images from gateways have none.
  std::string best;              // JSON: of its answer what a list of jobs tells
  std::vector<WorkerId> makers;  // The workers whose outputs its result rests on without a vote.
};
// The hub created the job itself. It has no events and no published result.
inline bool is_internal(const JobSummary& job) { return job.purpose >= Purpose::spot_check; }
inline Line line_of(const JobSummary& job) { return {job.model, job.source}; }
// Of one whose outcome is decided.
JobState outcome_of(const JobSummary& job);

// What the store holds of a job, beside its tensors.
struct JobRecord {
  JobSummary summary;
  std::vector<Asker> askers = {};
  std::vector<TimelineEvent> timeline = {};
  std::uint64_t next_event = 1;
  std::string answer = {};            // The result as JSON, once the job is closing.
  std::string fused_deployment = {};  // Identifies the model's files if the outputs were not kept.
};

// An unfinished job.
//
//     accepting ──▶ waiting ◀──▶ running ──▶ closing ──▶ done, failed or superseded
//                      └─────────────────────────┘
//
// Each transition checks its preconditions, and throws InvariantViolation. Those between the states
// above are private, because JobTable must move the job between its queues with them.
class Job {
 public:
  // A step towards publishing the result, which waits for older frames of the job's camera.
  struct Hold {
    Milliseconds deadline{0};
    std::function<void()> resume;
  };

  // The workers that must not run its tasks again (tasks/second_tries.hpp).
  struct Detour {
    Failure failure;
    std::uint64_t memory_bytes = 0;  // Only a worker with more than this may decode the image.
    std::map<PartitionName, WorkerId> avoided = {};
    bool has_overflowed = false;
    std::optional<Milliseconds> blocked_since = {};
  };
  using Routes = std::map<PartitionName, std::vector<protocol::Route>>;

  // The job is accepting, or waiting if it was accepted before. It adds its ID to `unsaved`
  // whenever its record must be written. A job without durability gets nullptr there.
  Job(JobRecord record, const Tensors& tensors, Milliseconds accepted_at, std::set<JobId>* unsaved);
  Job(const Job&) = delete;
  Job& operator=(const Job&) = delete;

  [[nodiscard]] const JobRecord& record() const { return record_; }
  [[nodiscard]] const JobSummary& summary() const { return record_.summary; }
  [[nodiscard]] const JobId& id() const { return summary().id; }
  [[nodiscard]] const ModelName& model() const { return summary().model; }
  [[nodiscard]] bool is(JobState state) const { return summary().state == state; }
  [[nodiscard]] bool is_durable() const { return summary().is_durable; }
  [[nodiscard]] bool is_frame() const { return summary().keeps_newest; }
  [[nodiscard]] Milliseconds accepted_at() const { return accepted_at_; }
  [[nodiscard]] std::int64_t age_ms(Milliseconds now) const {
    return std::max<std::int64_t>(0, (now - accepted_at_).count());
  }
  [[nodiscard]] std::int64_t image_bytes() const { return image_bytes_; }
  [[nodiscard]] const Tensors& tensors() const { return tensors_; }
  [[nodiscard]] bool has_all(const std::vector<cnn::Value>& tensors) const;
  [[nodiscard]] bool has_resident(const std::vector<cnn::Value>& tensors) const;
  // How many of the fanout's tasks the job needs. That is unknown until their list is stored.
  [[nodiscard]] std::optional<std::size_t> count_regions(const PlanState::Fanout& fanout) const;

  [[nodiscard]] const PlanState* plan() const { return plan_; }  // Null until the job runs.
  // One task for each partition or, if the job is fused, one for all of them.
  [[nodiscard]] std::span<const Task> tasks() const { return const_cast<Job*>(this)->tasks(); }
  std::span<Task> tasks();
  // These two also find the tasks of the other form, which are idle.
  [[nodiscard]] const Task& task(std::size_t index) const { return tasks_[index]; }
  Task& task(std::size_t index) { return tasks_[index]; }
  [[nodiscard]] bool is_idle() const;  // All its tasks are waiting.
  [[nodiscard]] bool is_fused() const { return is_fused_; }
  [[nodiscard]] bool returns_outputs() const { return returns_outputs_; }
  [[nodiscard]] bool has_recomputed() const { return has_recomputed_; }
  [[nodiscard]] bool may_use_accelerators() const {
    return !needs_cpu_ && !summary().keeps_outputs;
  }
  [[nodiscard]] const Detour* detour() const { return detour_.get(); }
  // The routes that replace the plan's for this partition, or null.
  [[nodiscard]] const std::vector<protocol::Route>* pinned(const PartitionName& task) const {
    return pinned_.empty() ? nullptr : lookup(pinned_, declared_name(task));
  }
  [[nodiscard]] const std::optional<Hold>& hold() const { return hold_; }
  // The result as it was parsed from the worker's output. It is null unless the job has succeeded.
  [[nodiscard]] const std::shared_ptr<const ImageResult>& result() const { return result_; }
  [[nodiscard]] bool is_pending(const TimelineEvent& event) const {
    return pending_events_.contains(event.n);
  }

  void promise();  // Its image and record are synced.
  void add_asker(const Asker& asker);
  // Numbers the event and adds it to the timeline, which keeps its first event and the latest ones.
  TimelineEvent add_event(TimelineEvent event, Now now, std::size_t max_events);
  // A pending event is published when the write that it reports completes.
  void set_pending(const TimelineEvent& event, bool is_pending);
  void count_recovery() { ++record_.summary.recoveries; }
  // A worker had this task when the hub died. `take_interrupted` returns each such worker once.
  void note_interrupted(const PartitionName& stage, const Maker& holder) {
    interrupted_[stage].push_back(holder);
  }
  std::vector<Maker> take_interrupted(const PartitionName& stage) {
    auto found = interrupted_.extract(stage);
    return found.empty() ? std::vector<Maker>() : std::move(found.mapped());
  }
  void count_verdict() { ++record_.summary.votes; }
  void set_fused(bool is_fused);
  // No output stays on its worker from now on, because one was lost or a check needs them.
  void return_outputs() { returns_outputs_ = true; }
  void set_makers(std::vector<WorkerId> makers) { record_.summary.makers = std::move(makers); }
  void mark_recomputed() { has_recomputed_ = true; }
  // An accelerator has failed at it. Only a CPU can tell whether the image is at fault.
  void avoid_accelerators() { needs_cpu_ = true; }
  Detour& take_detour() { return *(detour_ ? detour_ : detour_ = std::make_unique<Detour>()); }
  void pin(Routes routes) { pinned_ = std::move(routes); }  // Until the job starts again.
  std::optional<Hold> set_hold(std::optional<Hold> hold) {
    return std::exchange(hold_, std::move(hold));
  }
  void set_answer(std::string answer, std::string best = {},
                  std::shared_ptr<const ImageResult> result = {}, std::string deployment = {});

  void check_invariants() const;

 private:
  friend class JobTable;
  friend class Task;

  void become_waiting();
  // Partitions whose outputs are stored count as done. A running job can change its plan.
  void become_running(const PlanState& plan);
  // The job has succeeded if there is no error.
  void become_closing(Failure failure, JobId superseded_by, std::uint64_t sequence, Now now);
  JobRecord become_finished();
  void count_partitions();
  void set_state(JobState state, std::initializer_list<JobState> from);

  JobRecord record_;
  const Tensors& tensors_;
  const Milliseconds accepted_at_;  // On this process's steady clock.
  std::set<JobId>* const unsaved_;
  std::int64_t image_bytes_ = 0;
  std::uint64_t place_;     // Orders waiting jobs by acceptance, and others by their start.
  std::size_t client_ = 0;  // Tells apart the commands and Python clients that name no source.
  const PlanState* plan_ = nullptr;
  std::vector<Task> tasks_;  // As the plan's partitions.
  bool is_fused_ = false;
  bool returns_outputs_ = false;
  bool has_recomputed_ = false;
  bool needs_cpu_ = false;
  bool has_unsaved_start_ = false;
  std::map<PartitionName, std::vector<Maker>> interrupted_;
  std::set<std::uint64_t> pending_events_;
  std::optional<Hold> hold_;
  std::unique_ptr<Detour> detour_;
  Routes pinned_;
  std::shared_ptr<const ImageResult> result_;
};

}  // namespace hyps::hub

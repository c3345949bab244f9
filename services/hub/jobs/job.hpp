// Job: one image's passage through one plan, as the ledger knows it. And its record in the store.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "common/base/blob.hpp"
#include "common/base/result.hpp"
#include "common/base/time.hpp"
#include "common/protocol/worker.hpp"
#include "services/hub/tasks/attempt.hpp"
#include "services/hub/votes/spot_check.hpp"

namespace hyps::hub {

// One step in the life of a job (API.md, "Event").
struct TimelineEvent {
  std::uint64_t n = 0;
  std::int64_t unix_ms = 0;
  std::int64_t ms = 0;  // since acceptance
  std::string event;
  std::string partition;  // here and below: empty or nullopt means nothing for the event
  std::string worker;
  std::optional<double> compute_ms;
  std::optional<double> load_ms;
  std::string detail;
  // "stored": when the worker had its large inputs, and when it said that it had computed; `ms` is
  // when its outputs had come. Milliseconds since acceptance, as seen here.
  std::optional<std::int64_t> sent_at;
  std::optional<std::int64_t> computed_at;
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
  superseded,  // by the next picture of its source, while it waited (newest.hpp)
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
  bool keeps_newest = false;               // newest.hpp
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
// Of one whose outcome is decided.
JobState outcome_of(const JobSummary& job);

// One partition of a running job.
struct Task {
  enum class State {
    idle,        // its inputs are not all stored, or it waits for its worker
    voting,      // given to its replicas; no verdict yet
    dispatched,  // given to a worker, or to two; or its outputs are asked of a replica
    storing,     // the outputs have arrived and are being written
    stored,
  };
  State state = State::idle;
  // dispatched: one, or two where the first is late. storing: the one whose outputs are written.
  std::vector<Attempt> dispatches;
  std::optional<Attempt> ahead;  // idle: a worker does it without having been given it (ahead.hpp)

  // Drawn once: of a trusted worker's results one in check_one_in is checked by its replicas.
  std::optional<bool> is_checked;
  Milliseconds not_before{0};
  std::int64_t attempts = 0;  // failures
  std::int64_t losses = 0;    // workers that vanished with it

  [[nodiscard]] Attempt* with(const WorkerId& worker);  // nullptr: it has not been given it
  [[nodiscard]] const Attempt* with(const WorkerId& worker) const;
};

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
  std::vector<Task> tasks;                            // as the plan's partitions
  std::map<std::size_t, Maker> made_by;               // stored outputs, by partition
  bool is_fused = false;                              // See fusion.hpp.
  std::string fused_deployment;  // Identifies the model's files if the outputs were not kept.
  std::optional<HeldResult> held_result;
  std::set<std::string> intermediates;  // Feature maps that are deleted with the job's result.
  bool remade = false;                  // a stored feature map was made once more
  std::string answer;                   // JSON; when closing
  std::string last_answer;              // likewise, for home_assistant.hpp
};

std::string to_line(const JobSummary& job, const TimelineEvent& event);  // of JSON
nlohmann::json to_json(const JobSummary& job);  // as in the reply to `jobs`
// One line of JSON; bytes that are no UTF-8 are replaced.
std::string dump(const nlohmann::json& json);

// The record in the store.
Blob encode_job(const Job& job);
Result<Job> decode_job(const Blob& record);
// Of a finished one without its timeline, which is most of the record: thousands are read at start.
Result<Job> decode_job_at_start(
    const Blob& record);  // without stored tensors and tasks. Errors: corrupt

}  // namespace hyps::hub

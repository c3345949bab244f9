// State: everything the hub's core knows, and the few ways in which it speaks. The rules are free
// functions over it, one file a subject: accept, dispatch, results, recovery, workers, models,
// files, queries, retention.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "common/base/digest.hpp"
#include "common/base/random.hpp"
#include "common/base/time.hpp"
#include "common/bus/stream_rate.hpp"
#include "common/bus/topics.hpp"
#include "common/partition/plan.hpp"
#include "common/protocol/client.hpp"
#include "common/protocol/file_parts.hpp"
#include "common/protocol/manager.hpp"
#include "common/protocol/voter.hpp"
#include "common/protocol/worker.hpp"
#include "common/runtime/log.hpp"
#include "common/store/store.hpp"
#include "common/voting/reputation.hpp"
#include "services/hub/config.hpp"
#include "services/hub/jobs/allowance.hpp"
#include "services/hub/jobs/fair_queue.hpp"
#include "services/hub/jobs/job.hpp"
#include "services/hub/metrics/disk_usage.hpp"
#include "services/hub/metrics/tally.hpp"
#include "services/hub/models/demand.hpp"
#include "services/hub/records/records.hpp"
#include "services/hub/tasks/cost_model.hpp"
#include "services/hub/tasks/credits.hpp"
#include "services/hub/votes/ballot.hpp"
#include "services/hub/workers/detector.hpp"
#include "services/hub/workers/traffic.hpp"

namespace hyps::protocol {
struct Message;
}

namespace hyps::hub {

// events.hpp. Who speaks includes it; who only looks compiles in two thirds of the time without.
struct Effect;
struct Persisted;
struct RecordRead;
struct Synced;
using bus::Peer;
using Log = runtime::LogLine;

// A plan in use: of a model, or of a job that began with it.
struct PlanState {
  PlanId id;
  ModelName model;
  std::string json;
  partition::Plan plan;
  std::optional<protocol::FileRef> any_zone;  // the model's kAnyZoneFile, if it has one
  std::vector<protocol::BundleRef> bundles;
  std::map<PartitionName, std::vector<protocol::Route>> routes;  // the first is asked first
  std::map<std::string, std::size_t> producer;                   // tensor → partition
  std::vector<std::int64_t> runs;  // by partition, since the hub started
  CostModel costs;
  // The index of the fused task, if the plan has one. It is appended to plan.partitions, and has a
  // route to every worker that holds all its stages. Neither is stored or shown to a peer.
  std::optional<std::size_t> fused;
  TrafficBook traffic;
  // An old plan's: since when a partition has no worker that is there (migration.hpp).
  std::optional<Milliseconds> stands_since;
  std::optional<Milliseconds> routed_since;  // a successor's: every partition has a worker

  // The partitions of the plan as it was deployed.
  [[nodiscard]] std::span<const partition::Partition> declared() const {
    return std::span(plan.partitions).first(fused.value_or(plan.partitions.size()));
  }
  void set_routes(const std::vector<protocol::Route>& all);
};

struct ModelSpeed {          // of a worker with a model (model_paces.hpp)
  std::deque<double> parts;  // of its pace, that the latest runs reached
  Milliseconds last{0};
  double told = 0;  // to managers
};

struct Worker {
  protocol::WorkerInfo info;
  bool online = false;
  bool known = false;  // heard since this hub came up, or told to be gone
  Detector detector;
  std::vector<PartitionName> loaded;  // "<plan>/<partition>"
  std::uint64_t resident_bytes = 0;
  std::string problem;
  std::uint64_t replaced = 0;              // the incarnation before
  std::optional<Milliseconds> twin_heard;  // when that one was heard all the same
  std::uint64_t arriving_rate = 0;         // bytes/s that its link brings; 0: not known
  std::optional<protocol::Pace> pace;      // workers of earlier releases tell none
  std::map<ModelName, ModelSpeed> model_speeds;
  bus::StreamRate sending;                       // of its link
  std::optional<protocol::Condition> condition;  // conditions.hpp
  protocol::Capabilities capabilities;
  bool draining = false;             // until its process starts anew (drain.hpp)
  std::set<std::string> sources;     // that are its own (sources.hpp)
  Credits credits;                   // taken by tasks that are dispatched, voting or storing
  std::set<protocol::TaskKey> late;  // votes it owes that can no longer matter
  std::optional<protocol::TaskKey> straggles_with;  // given to another too; it may still have it
  std::map<std::pair<PlanId, PartitionName>, Milliseconds> failed_at;  // when last (failures.hpp)
  std::set<Digest> lacks;                    // missing files of bundles that it has asked for
  std::optional<protocol::Assign> assigned;  // as last sent to this incarnation
  std::int64_t done = 0;
  std::int64_t compute_us = 0;
};

// A result that is forwarded while it arrives (relays.hpp).
struct Relay {
  WorkerId sender;
  std::uint64_t stream = 0;  // the sender's number
  protocol::TaskKey from;    // whose result it is
  Epoch from_epoch = 0;
  std::string tensor;
  std::uint64_t bytes = 0;  // announced
  WorkerId to;
  std::uint64_t incarnation = 0;  // of that worker
  protocol::TaskKey task;         // whose input it is to be
  Epoch epoch = 0;
  std::optional<Milliseconds> arrived;  // here, and whole
  Digest digest;                        // from then on
  bool stays = false;                   // the taker has made it, and keeps it: nothing is sent
};

// A model's file, while it is uploaded and after.
struct File;

struct Scrub {  // scrub.hpp
  Digest file;
  std::uint64_t offset = 0;  // 0: the next file begins
  Digester digester;
  bool reading = false;
  Milliseconds last{0};
};

struct Retry {                                         // a write that has to succeed some time
  std::function<std::optional<store::Batch>()> build;  // anew each time; nullopt: not needed now
  std::function<void()> then;
  Milliseconds due{0};
  Milliseconds delay{0};
};

struct Finished {
  JobSummary summary;
  Milliseconds since{0};
  bool has_feature_maps = true;  // of a failed job: its input
  std::int64_t feature_map_bytes = 0;
  // Until the broker has the answer (State::unannounced):
  std::vector<Asker> askers;
  std::string answer;
  bool published = false;
  int under_way = 0;  // messages with it that the broker has not acknowledged
};

// Finished jobs of one outcome, in the order of ending: what goes first is in front, so that a look
// at what may be kept costs as much as what goes.
struct Kept {
  using Place = std::pair<std::uint64_t, JobId>;
  std::set<Place> jobs;
  std::set<Place> with_feature_maps;
};

struct Minute {  // what ended in it (hour.hpp)
  std::int64_t done = 0;
  std::int64_t failed = 0;
  std::int64_t latency_ms = 0;  // of those done, together
  std::int64_t longest_ms = 0;
};

struct PictureSize {  // of what a model is sent, in bytes (picture_sizes.hpp)
  double mean = 0;    // lately
  double told = 0;    // to managers
};

struct Crowd {                        // tasks of a partition that wait (crowds.hpp)
  std::optional<Milliseconds> since;  // nullopt: it has just been answered with one more worker
  Milliseconds last{0};
  Milliseconds until{0};
  int wanted = 0;  // further workers of the partition
};

struct Sensor {  // What Home Assistant has been told about a source.
  std::optional<Milliseconds> off_at;
  std::optional<bool> is_available;
  std::vector<std::string> missing_labels;
  PlanId checked_plan;  // The model's plan when its labels were compared.
};

struct Recomputation {  // See recompute.hpp.
  JobId job;            // Empty while the image is being read.
  Milliseconds last_used{0};
  bool is_finished = false;
  std::vector<std::function<void(const Result<const Job*>&)>> waiters;
};

// The latest one; its outcome is told again to who asks again.
struct BackupState {
  Peer peer;
  std::uint64_t request = 0;
  std::string name;
  bool running = false;
  Result<std::string> folder = std::string();
};

struct State {
  State(Config configuration, std::uint64_t seed);
  ~State();
  State(const State&) = delete;
  State& operator=(const State&) = delete;

  Config config;
  Random random;
  Now now;
  std::vector<Effect> effects;

  bool connected = false;
  bool resumed_told = false;
  std::map<ModelName, protocol::ModelRecord> models;      // routes, bundles, plan_json are in plans
  std::map<ModelName, protocol::ModelRecord> successors;  // of models that run (successors.hpp)
  std::map<ModelName, Totals> totals;
  std::map<ModelName, Demand> demands;
  std::map<ModelName, PictureSize> picture_sizes;
  std::map<PlanId, PlanState> plans;
  std::map<WorkerId, Worker> workers;
  std::map<WorkerId, voting::Reputation> reputations;
  std::set<WorkerId> liars;  // found in this round (redo.hpp)
  std::set<std::string> managers;
  std::vector<std::string> voters;              // the last one is asked, the others stand by
  std::map<protocol::TaskKey, Ballot> ballots;  // of unfinished jobs; late votes may outlive them
  std::uint64_t last_ballot_number;             // begins anywhere: no verdict outlives its hub
  std::deque<VerdictNote> verdicts;             // the last kMaxVerdictNotes
  // Unfinished jobs, by their place in the line. Thousands may wait, so they are apart from those
  // that have begun, and nothing looks at all of them (add_job, set_state).
  std::map<std::uint64_t, Job> jobs;
  std::map<ModelName, std::map<std::uint64_t, Job>> waiting;
  std::map<ModelName, FairQueue> queues;  // The order in which the waiting jobs start.
  std::map<Line, JobId> newest;           // of those that wait (newest.hpp)
  std::set<JobId> unsaved;                // of those, whose record lacks what was told of them
  std::map<JobId, Job*> unfinished;       // of both
  std::map<JobId, Finished> finished;     // retention.hpp
  Kept done;
  Kept failed;
  Kept superseded;
  std::map<std::int64_t, Minute> minutes;  // of the last hour, on the steady clock
  Tally tally;
  std::int64_t feature_map_bytes = 0;      // of the finished
  std::int64_t volatile_queued_bytes = 0;  // Images of unfinished jobs without durability.
  std::int64_t volatile_kept_bytes = 0;    // The part of feature_map_bytes that is in memory.
  std::set<JobId> unannounced;             // of the finished
  std::set<JobId> forgotten;               // their records are still to be deleted
  std::uint64_t next_sequence = 1;
  Allowance allowance;  // of who sends pictures
  std::map<Digest, std::unique_ptr<File>> files;
  // For Home Assistant (home_assistant.hpp), as JSON; empty: the first one is being written.
  std::map<Line, std::string> last_answers;
  std::map<Line, Sensor> sensors;
  std::deque<std::pair<Line, JobId>> pictures_due;  // there, one after another
  Milliseconds picture_told{0};
  std::map<std::string, std::string> client_records;
  std::map<std::string, std::string> retained_inputs;  // See retained_inputs.hpp.
  BackupState backup;
  // Who waits for the small picture that is being made; none: another may be.
  std::function<void(const Result<std::string>& jpeg)> wants_picture;
  Milliseconds last_part{0};  // of any file, from anybody
  Scrub scrub;
  SpotChecks spot_checks;
  std::map<JobId, Recomputation> recomputations;  // By the job whose outputs are wanted.
  // Unfinished tasks that workers were lost with, and which workers.
  std::map<protocol::TaskKey, std::set<WorkerId>> suspects;

  std::map<std::pair<PlanId, PartitionName>, Crowd> crowds;

  // Workers of sources that have sent pictures to a model, and when last (sources.hpp).
  std::map<std::pair<ModelName, WorkerId>, Milliseconds> source_workers;

  std::uint64_t next_relay = 1;
  std::map<std::uint64_t, Relay> relays;                 // whose task is not dispatched yet
  std::map<std::uint64_t, std::uint64_t> relayed_bytes;  // of those the bus holds

  std::uint64_t next_token = 1;
  std::map<std::uint64_t, std::function<void(const Persisted&)>> writes;
  std::map<std::uint64_t, std::function<void(const Result<Blob>&)>> reads;
  std::vector<std::function<void(const Status&)>> to_sync;  // whose writes the next Sync covers
  std::vector<std::function<void(const Status&)>> syncing;  // the one under way
  std::vector<Retry> retries;
  std::string write_problem;  // of the last write that failed, until one succeeds
  Milliseconds write_failed_at{0};

  DiskUsage disk_usage;
  std::optional<std::int64_t> disk_free;
  std::int64_t disk_total = 0;  // 0: not known yet
  bool is_disk_full = false;    // new jobs are refused
  bool has_deleted = true;      // Since space was last reclaimed; a previous process may have.
  bool is_reclaiming = false;
  Milliseconds reclaimed_at{-1'000'000};
  std::int64_t dropped_frames = 0;
  std::int64_t stale_results = 0;

  bool schedule_due = false;
  bool snapshot_due = false;
  bool status_due = true;
  bool plans_due = false;  // one may be out of use, or routed otherwise
  bool prune_due = true;
  std::uint64_t snapshot_version = 0;
  Milliseconds snapshot_sent{-1'000'000};
  Milliseconds status_sent{-1'000'000};
  Milliseconds last_tick{0};
  Milliseconds pruned_at{0};

  // ---- speaking ----
  void send(const Peer& to, protocol::Message message);
  void send_worker(const WorkerId& to, protocol::Message message);
  void publish_line(std::string topic, std::string line);  // Publish::is_line
  void publish(std::string topic, std::string payload, bool retained);
  // Into a small JPEG. REQUIRES: nobody waits for one (wants_picture).
  void shrink(Blob picture, std::size_t pixels,
              std::function<void(const Result<std::string>& jpeg)> then);
  void log(Log::Level level, std::string event,
           std::vector<std::pair<std::string_view, std::string>> fields);
  void persist(store::Batch batch, std::function<void(const Status&)> then);
  // Sends the reply once all earlier writes are durable.
  void confirm(const Peer& to, std::uint64_t request, std::string json);
  // `then` once all that is written by now is on disk; others are heard meanwhile.
  void sync(std::function<void(const Status&)> then);
  // Writes, and after a failure again and again with longer pauses. `then` after success; if the
  // batch is to be synced others are heard before.
  void persist_until_done(std::function<std::optional<store::Batch>()> build,
                          std::function<void()> then);
  void read(std::string key, std::function<void(const Result<Blob>&)> then,
            bool in_background = false);

  // ---- looking up; nullptr: there is none ----
  Job* find_job(const JobId& id);  // unfinished
  PlanState* find_plan(const PlanId& id);
  Worker* find_worker(const WorkerId& id);
  protocol::ModelRecord* find_model(const ModelName& name);
  void attempt(Retry retry);
  void write(store::Batch batch, std::function<void(const Persisted&)> then);
};

// The partition's index in the plan.
std::optional<std::size_t> index_of(const PlanState& plan, const PartitionName& partition);
// nullptr: none.
const protocol::Route* route_to(const PlanState& plan, const PartitionName& partition,
                                const WorkerId& worker);
// Only the safe zone sees images and answers.
bool may_see(const protocol::WorkerInfo& worker, const partition::Partition& partition);
// Workers of 0.1.0 read no pictures in newer ways, and know no detectors.
bool knows_how(const Worker& worker, const partition::Partition& partition);
// As its last heartbeat says.
bool has_loaded(const Worker& worker, const PlanId& plan, const PartitionName& partition);
// And it has the memory: it may have come back with less than when it was given the partition.
bool may_run(const Worker& worker, const partition::Partition& partition);
Result<PlanState> make_plan_state(const protocol::ModelRecord& record);
protocol::ModelRecord to_record(const PlanState& plan);

void on_persisted(State& s, const Persisted& event);
void on_record_read(State& s, const RecordRead& event);
void on_synced(State& s, const Synced& event);
void begin_sync(State& s);    // at the end of a round
void retry_writes(State& s);  // on tick

}  // namespace hyps::hub

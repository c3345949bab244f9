// The hub's replies. docs/API.md explains their keys.
#pragma once

#include "common/api/replies/codec.hpp"
#include "common/cluster/protocol/states.hpp"
#include "common/cluster/protocol/worker.hpp"

namespace hyps::reply {

struct Reputation {
  std::string worker{};
  std::uint64_t agreements = 0, agreements_in_a_row = 0, lies = 0;
  bool quarantined = false;
  std::uint64_t quarantines = 0;
  std::optional<std::uint64_t> agreements_needed{};  // In a row, to end its quarantine.
  std::uint64_t checks = 0;  // The background checks that it has passed since the hub started.
  std::optional<std::int64_t> checked_unix_ms{};  // The time of the latest such task.
  HYPS_KEYS(worker, agreements, agreements_in_a_row, lies, quarantined, quarantines, checks, kIfSet,
            agreements_needed, checked_unix_ms)
};

struct Problem {
  protocol::ProblemCode code{};
  std::string message{}, plan{}, partition{};
  HYPS_KEYS(code, message, kIfSet, plan, partition)
};

struct Worker {
  static constexpr const char* kQuery = "worker";
  static constexpr const char* kList = "workers";
  std::string id{}, zone{}, isa{}, arithmetic{}, machine{}, problem{};
  bool slow = false, online = false, draining = false;
  bool awaited = false;  // The hub has just started, and does not know yet whether it is online.
  Texts sources{}, capabilities{}, loaded{}, assigned{};
  Texts checking{};  // It holds these partitions only to check other workers.
  std::uint64_t cores = 1, memory_bytes = 0, resident_bytes = 0, arriving_bytes_per_s = 0,
                tasks = 0;
  std::uint64_t link_out_bytes_per_s = 0, link_in_bytes_per_s = 0;
  double round_trip_ms = 0, slowdown = 1;
  double gflops = 0, part_of_machine = 0, compute_ms = 0;
  std::map<std::string, double> model_gflops{};
  std::int64_t done = 0;
  Reputation reputation{};
  std::vector<Problem> problems{};
  std::uint64_t weight_faults = 0;
  [[nodiscard]] bool can(const char* what) const {
    return std::ranges::count(capabilities, what) > 0;
  }
  [[nodiscard]] bool is_safe() const { return zone == "safe"; }
  HYPS_KEYS(id, zone, isa, arithmetic, machine, problem, online, draining, sources, capabilities,
            loaded, assigned, cores, memory_bytes, resident_bytes, arriving_bytes_per_s, tasks,
            link_out_bytes_per_s, link_in_bytes_per_s, round_trip_ms, slowdown, gflops,
            part_of_machine, compute_ms, model_gflops, done, reputation, kIfSet, slow, problems,
            weight_faults, checking, awaited)
};

struct Verdict {
  std::int64_t unix_ms = 0;
  std::string job{}, partition{}, detail{};
  Texts agree{}, differ{};
  bool job_kept = false;  // The query `job` finds it.
  HYPS_KEYS(unix_ms, job, partition, detail, agree, differ, kIfSet, job_kept)
};

struct SpotCheck {
  std::int64_t unix_ms = 0;
  std::string model{}, job{}, outcome{}, detail{};
  std::uint64_t image = 0;
  Texts liars{}, took_part{};
  HYPS_KEYS(unix_ms, model, job, outcome, detail, image, liars, took_part)
};

struct Votes {
  static constexpr const char* kQuery = "votes";
  std::vector<Verdict> verdicts{};
  std::vector<Reputation> workers{};
  Texts voters{};
  std::vector<SpotCheck> spot_checks{};
  HYPS_KEYS(verdicts, workers, voters, spot_checks)
};

struct ModelState {
  std::string name{};
  protocol::ModelState state{};
  std::string problem{};
  bool degraded = false;  // It serves, while it waits for missing replicas.
  HYPS_KEYS(name, state, problem, kIfSet, degraded)
};

struct Model : ModelState {
  static constexpr const char* kList = "models";
  std::string plan{}, revision{}, objective{}, windows{}, replaces{};
  std::string keep = "all", weights = "full", precision = "fp32", durability = "full";
  std::int64_t partitions = 0, jobs_waiting = 0, jobs_running = 0, jobs_done = 0, jobs_failed = 0,
               jobs_superseded = 0;
  protocol::ModelWait waits_for{};
  bool available = false, submit = false, fast = false, fits_nowhere = false, short_results = false;
  Texts then{};
  bool awaits_second_model = false;  // It still serves with the former version of one.
  std::optional<int> max_crops{};
  HYPS_MORE_KEYS(ModelState, plan, revision, objective, keep, weights, precision, durability,
                 partitions, jobs_waiting, jobs_running, jobs_done, jobs_failed, jobs_superseded,
                 available, submit, kIfSet, windows, replaces, fast, fits_nowhere, waits_for, then,
                 max_crops, short_results, awaits_second_model)
};

struct File {
  std::string name{}, digest{};
  std::uint64_t bytes = 0;
  HYPS_KEYS(name, digest, bytes)
};

struct FeatureMap {
  std::string tensor{}, way{}, partition{}, worker{};
  std::uint64_t bytes = 0, wire_bytes = 0;
  bool compressed = false;
  HYPS_KEYS(tensor, way, partition, worker, bytes, wire_bytes, compressed)
};

struct StepTime {
  std::string worker{};
  bool decodes = false;
  std::uint64_t first_node = 0, end_node = 0;
  double ms = 0;
  HYPS_KEYS(worker, decodes, first_node, end_node, ms)
};

// What a deployment asked of the planner.
struct Requested {
  std::string objective{}, strategy{}, pin{}, forbid{}, tiers{};
  Json replication{};
  bool own_plan = false, all_replicas = false;
  HYPS_KEYS(objective, strategy, pin, forbid, tiers, replication, own_plan, all_replicas)
};

// A deployment of a model.
struct Version {
  enum class State : std::uint8_t { pending, failed, serving, previous, earlier };
  std::string revision{};
  State state{};
  std::int64_t unix_ms = 0;  // It is 0 if the time was not recorded.
  Json spec{};
  Json origin{};  // Only operators get it.
  HYPS_KEYS(revision, state, unix_ms, spec, kIfSet, origin)
};

constexpr auto enum_names(Version::State /*state*/) {
  return std::array{"pending", "failed", "serving", "previous", "earlier"};
}

// How fast a model's present plan has been while images waited for it.
struct Measured {
  enum class Limit : std::uint8_t { workers, hub, senders, disk, transfers };
  static constexpr double kSaturated = 0.85;  // A worker that is this busy limits the rate.
  double images_per_s = 0;
  std::int64_t age_ms = 0;
  Limit limited_by{};
  std::map<std::string, double> busy{};  // The share of the time in which each worker computed.
  HYPS_KEYS(images_per_s, age_ms, limited_by, busy)
};

constexpr auto enum_names(Measured::Limit /*limit*/) {
  return std::array{"workers", "hub", "senders", "disk", "transfers"};
}

struct ModelDetails : Model {
  static constexpr const char* kQuery = "model";
  Json plan_json{};
  std::vector<File> files{}, ingest_files{};
  std::int64_t image_bytes = 0;
  std::vector<FeatureMap> feature_maps{};
  std::vector<StepTime> step_times{};
  Requested requested{};
  Json spec{};                      // The model.json of the revision that serves.
  Json next_spec{};                 // That of a revision that is about to replace it.
  Json origin{};                    // The ModelOrigin of the later one. Only operators get it.
  std::vector<Version> versions{};  // The latest comes first.
  std::optional<Measured> measured{};
  HYPS_MORE_KEYS(Model, plan_json, files, ingest_files, image_bytes, feature_maps, step_times,
                 requested, spec, versions, kIfSet, next_spec, origin, measured)
};

// A partition on one worker, or on none.
struct Copy {
  static constexpr const char* kList = "partitions";
  enum class State : std::uint8_t { unassigned, assigned, loaded };
  std::string model{}, plan{}, partition{}, kind{}, replica_mode{}, worker{};
  State state{};
  std::string arithmetic{};
  bool safe_zone = false;
  int replicas = 1, quorum = 1, running = 0;
  std::int64_t memory_bytes = 0, runs = 0;
  std::optional<std::int64_t> own_runs{};
  std::uint64_t epoch = 0;
  HYPS_KEYS(model, plan, partition, kind, replica_mode, worker, state, safe_zone, replicas, quorum,
            running, memory_bytes, runs, epoch, kIfSet, arithmetic, own_runs)
};

constexpr auto enum_names(Copy::State /*state*/) {
  return std::array{"unassigned", "assigned", "loaded"};
}

// The keys that a job's summary shares with its published outcome.
struct Outcome {
  std::string job{}, model{};
  protocol::JobState state{};
  std::string error{};
  std::int64_t recoveries = 0;
  std::optional<std::int64_t> latency_ms{};
  protocol::FailureCode error_code{};
  protocol::Culprit culprit{};
  std::optional<bool> retryable{};
  std::string revision{};

  [[nodiscard]] bool is_done() const { return state == protocol::JobState::done; }
  // Whether the failure concerns only this image, and would happen again.
  [[nodiscard]] bool is_failure_of_image() const;
  void set_code(protocol::FailureCode code);
  HYPS_KEYS(job, model, state, error, recoveries, latency_ms, kIfSet, error_code, culprit,
            retryable, revision)
};

// Reads only the state of an outcome.
inline protocol::JobState state_in(const Json& outcome) {
  return enum_named<protocol::JobState>(text_in(outcome, "state"));
}

struct Job : Outcome {
  static constexpr const char* kList = "jobs";
  static constexpr const char* kInDoubt = "jobs_in_doubt";
  std::string plan{}, durability{}, source{}, superseded_by{}, name{};
  std::int64_t accepted_unix_ms = 0, votes = 0, stored = 0, partitions = 0;
  std::optional<std::int64_t> finished_unix_ms{};
  bool from_gateway = false;
  Json best{};  // The best findings, with the keys of a result.
  bool input_kept = false;
  bool in_doubt = false;  // A worker that has turned out to be faulty took part in it.
  HYPS_MORE_KEYS(Outcome, plan, accepted_unix_ms, votes, stored, partitions, finished_unix_ms,
                 input_kept, kIfSet, durability, source, superseded_by, name, from_gateway,
                 in_doubt, kMerged, best)
};

// One of a result's `outputs`.
struct Output {
  std::string name{}, type{}, digest{};
  std::vector<std::int64_t> shape{};
  Json values{};
  HYPS_KEYS(name, type, digest, shape, kIfSet, values)
};

// The keys of a result that say what the network itself has returned, and where it ran.
struct RawResult {
  std::vector<Output> outputs{};
  Texts accelerators{};  // They return no outputs.
  HYPS_KEYS(outputs, kIfSet, accelerators)
};

struct JobEvent {
  protocol::EventKind event{};
  std::string id{}, job{}, model{}, partition{}, worker{}, detail{}, durability{};
  std::int64_t n = 0, ms = 0, unix_ms = 0;
  std::optional<double> compute_ms{}, load_ms{};
  std::optional<std::int64_t> sent_at_ms{}, computed_at_ms{};
  Texts agree{}, differ{};
  std::string taken_from{};
  HYPS_KEYS(event, id, job, model, n, ms, unix_ms, kIfSet, partition, worker, detail, durability,
            compute_ms, load_ms, sent_at_ms, computed_at_ms, agree, differ, taken_from)
};
using Timeline = std::vector<JobEvent>;

// One worker's work on a partition, or a downtime of the hub.
struct Span {
  enum class End : std::uint8_t {
    unused,
    running,
    interrupted,
    stored,
    discarded,
    lost,
    agreed,
    outvoted,
    down,
  };
  std::string partition{}, worker{};
  End outcome{};
  std::string text{};
  std::int64_t from_ms = 0, to_ms = 0;
  bool failure = false, saved = false, again = false;
  HYPS_KEYS(partition, worker, outcome, text, from_ms, to_ms, kIfSet, failure, saved, again)
};

constexpr auto enum_names(Span::End /*end*/) {
  return std::array{"unused", "running", "interrupted", "stored", "discarded",
                    "lost",   "agreed",  "outvoted",    "down"};
}

struct Checkpoint {
  static constexpr const char* kList = "checkpoints";
  std::string partition{}, worker{}, tensor{}, type{}, digest{};
  std::vector<std::int64_t> shape{};
  std::uint64_t bytes = 0;
  Texts agree{}, differ{};
  bool kept = false;
  std::string file{};  // The command line adds it.
  HYPS_KEYS(partition, worker, tensor, type, digest, shape, bytes, agree, differ, kept, kIfSet,
            file)
};

struct Channel {
  std::int64_t index = 0, width = 0, height = 0;
  std::string pixels{};  // Base64, with one byte for each.
  static constexpr const char* kList = "channels";
  HYPS_KEYS(index, width, height, pixels)
};

struct JobDetails : Job {
  static constexpr const char* kQuery = "job";
  Timeline timeline{};
  Texts waits_for{};
  Json answer{};
  std::vector<Span> spans{};
  std::string story{};
  HYPS_MORE_KEYS(Job, timeline, waits_for, kIfSet, answer, spans, story)
};

struct Minute {
  static constexpr const char* kList = "minutes";
  std::int64_t minutes_ago = 0, done = 0, failed = 0, mean_ms = 0, longest_ms = 0;
  HYPS_KEYS(minutes_ago, done, failed, mean_ms, longest_ms)
};

struct Incident {
  static constexpr const char* kList = "incidents";
  std::int64_t unix_ms = 0;
  std::string text{};
  bool failure = false;
  std::string story{};
  Texts jobs{};
  HYPS_KEYS(unix_ms, text, failure, kIfSet, story, jobs)
};

// The message about the beginning or the end of an incident.
struct Alert {
  std::string id{};
  std::string event{};  // It is "incident" or "resolved".
  std::int64_t unix_ms = 0;
  std::string text{}, story{};
  Texts open{};  // The texts of all incidents that have not ended.
  HYPS_KEYS(id, event, unix_ms, text, story, open)
};

struct Crossings {
  std::string camera{}, line{}, label{}, direction{};
  std::map<int, std::int64_t> quarters{};  // Counts by quarter of an hour.
  HYPS_KEYS(camera, line, label, direction, quarters)
};

struct CountedDay {
  std::int64_t unix_ms = 0;
  std::vector<Crossings> counts{};
  HYPS_KEYS(unix_ms, counts)
};

struct Counts {
  std::vector<CountedDay> days{};
  bool more = false;
  HYPS_KEYS(days, more)
};

// The most recently stored event comes first. read_events() reads what they say.
struct EventPage {
  static constexpr const char* kQuery = "events";
  std::vector<Json> events{};
  bool more = false;
  HYPS_KEYS(events, more)
};

// What the hub adds to each of them.
struct StoredEvent {
  std::uint64_t sequence = 0;
  HYPS_KEYS(sequence)
};

struct EventPicture {
  std::string jpeg{};  // Base64.
  HYPS_KEYS(jpeg)
};

// The reply to a command. Each command sets only its own member.
struct Confirmation {
  std::size_t cancelled = 0, deleted = 0;  // Jobs, and visits.
  std::string folder{};                    // Of a backup.
  HYPS_KEYS(cancelled, deleted, folder)
};

Result<Confirmation> command(auto& client, const auto& message) {
  HYPS_TRY(const Json json, client.request(message));
  return read<Confirmation>(json);
}

// The counts are since the camera's reader started.
struct Rechecks {
  std::uint64_t confirmed = 0, rejected = 0, late = 0, delay_ms = 0;
  double per_minute = 0;
  std::optional<std::string> problem{};  // Only a single camera has this.
  bool operator==(const Rechecks&) const = default;
  HYPS_KEYS(confirmed, rejected, late, delay_ms, per_minute, kIfSet, problem)
};

struct CameraSummary {
  static constexpr const char* kList = "cameras";
  std::string name{}, model{};
  protocol::CameraState state{};
  HYPS_KEYS(name, model, state)
};

// A gateway publishes this together with the camera's definition.
struct CameraState {
  std::string state{}, problem{}, runs_on{}, decoding{}, advice{};
  Texts warnings{};
  double measured_fps = 0;
  std::optional<double> asked_fps{}, computed_fps{}, reused_fps{};
  std::optional<std::int64_t> age_ms{};
  std::optional<Rechecks> rechecks{};
  HYPS_KEYS(state, problem, runs_on, warnings, measured_fps, kIfSet, decoding, advice, asked_fps,
            computed_fps, reused_fps, age_ms, rechecks)
};

// An image that an MQTT camera has published. The outcome is null if none is waiting.
struct Still {
  static constexpr const char* kQuery = "still";
  Json outcome{};
  std::string image{};  // Base64.
  std::int64_t age_ms = 0;
  HYPS_KEYS(outcome, image, age_ms)
};

struct ZmqCounts {
  std::uint64_t requests = 0, late = 0, failed = 0;
  std::int64_t last_request_unix_ms = 0;
  bool operator==(const ZmqCounts&) const = default;
  HYPS_KEYS(requests, late, failed, last_request_unix_ms)
};

struct Gateway {
  std::string name{}, id{};
  bool online = false;
  std::optional<ZmqCounts> zmq{};
  HYPS_KEYS(name, online, kIfSet, id, zmq)
};

struct Accelerator {
  std::string name{}, address{}, model{};
  protocol::AcceleratorState state{};
  std::string problem{}, host{}, format{};
  double compute_ms = 0, load = 0;
  std::int64_t done = 0;
  HYPS_KEYS(name, address, model, state, problem, host, format, compute_ms, load, done)
};

struct Frames {
  double asked_fps = 0, computed_fps = 0, reused_fps = 0;
  std::string limited_by{};
  HYPS_KEYS(asked_fps, computed_fps, reused_fps, limited_by)
};

struct Broker {
  bool keeps_sessions = false;
  std::int64_t subscribers = 0, results_kept = 0, images_refused = 0, messages_dropped = 0;
  HYPS_KEYS(keeps_sessions, subscribers, results_kept, images_refused, messages_dropped)
};

struct ControlNode {
  std::string name{}, host{}, state{};
  int port = 0, page_port = 0;
  HYPS_KEYS(name, host, state, port, page_port)
};

struct Control {
  std::string cluster{}, node{}, leader{}, problem{};
  std::int64_t term = 0;
  std::vector<ControlNode> nodes{};
  bool survives_failure = false, retired = false;
  HYPS_KEYS(cluster, node, leader, problem, term, nodes, survives_failure, retired)
};

struct ClusterStatus {
  static constexpr const char* kQuery = "status";
  std::string release{}, access{}, problem{};
  Texts capabilities{}, advice{}, workers_quarantined{};
  std::int64_t unix_ms = 0, disk_bytes_per_s = 0, link_bytes_per_s = 0, workers_online = 0,
               workers_offline = 0;
  std::int64_t votes_open = 0, voters = 0, dropped_frames = 0;
  std::int64_t jobs_waiting = 0, jobs_running = 0, jobs_done = 0, jobs_failed = 0,
               jobs_superseded = 0;
  std::optional<std::int64_t> disk_written_bytes_per_day{};
  bool disk_rate_unknown = false;  // The hub has measured it for less than a minute.
  int protocol = 0;
  bool accepting = true, loopback_only = false;
  std::string machine{};
  double cores = 0;
  std::vector<ModelState> models{};
  std::vector<Gateway> gateways{};
  std::vector<Accelerator> accelerators{};
  std::map<std::string, int> cameras{};  // By state.
  std::optional<Control> control{};
  std::optional<Rechecks> rechecks{};
  std::optional<Frames> frames{};
  std::optional<Broker> broker{};
  Texts missing_services{};
  std::map<std::string, std::int64_t> images_refused{};  // By their error code.
  std::map<std::string, std::uint64_t> quarantines{};    // By worker.
  HYPS_KEYS(release, protocol, access, problem, capabilities, advice, workers_quarantined, unix_ms,
            disk_bytes_per_s, link_bytes_per_s, workers_online, workers_offline, votes_open, voters,
            dropped_frames, jobs_waiting, jobs_running, jobs_done, jobs_failed, jobs_superseded,
            accepting, models, kIfSet, disk_written_bytes_per_day, gateways, accelerators, cameras,
            control, rechecks, frames, loopback_only, machine, cores, broker, missing_services,
            images_refused, quarantines, disk_rate_unknown)
};

// What the dashboard and `hyps watch` poll, in one reply.
struct Overview {
  static constexpr const char* kQuery = "overview";
  ClusterStatus status{};
  std::vector<Worker> workers{};
  std::vector<Model> models{};
  std::vector<Copy> partitions{};
  std::vector<Job> jobs{};
  std::vector<Incident> incidents{};
  std::vector<Verdict> verdicts{};
  std::vector<int> results_per_second{};  // Oldest first, without the current second.
  HYPS_KEYS(status, workers, models, partitions, jobs, incidents, verdicts, results_per_second)
};

}  // namespace hyps::reply

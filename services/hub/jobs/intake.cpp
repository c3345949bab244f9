#include "services/hub/jobs/intake.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "common/base/json_text.hpp"
#include "common/base/units.hpp"
#include "common/vision/image/identity.hpp"
#include "common/vision/image/image.hpp"
#include "services/hub/scheduler/objections.hpp"
#include "services/hub/storage/keys.hpp"

namespace hyps::hub {

namespace {

// A full queue still admits a source with fewer than a tenth of its jobs, until it is twice as
// full.
constexpr std::int64_t kSharesPerQueue = 10;

// How full the model's queue is; 1 is its limit. Without a configured one, a model may take as much
// disk space and memory as it leaves to the others.
double fill_of(const State& s, const ModelName& model) {
  constexpr std::int64_t kAlwaysAdmitted = 16;
  // Control nodes also hold each record in their ledger and in etcd, even that of a parked job.
  const bool is_replicated = !s.control.nodes.empty();
  const std::int64_t bytes_per_job = is_replicated ? 8192 : 2048;
  const auto ratio = [](std::int64_t used, std::int64_t limit) {
    return static_cast<double>(used) / static_cast<double>(std::max<std::int64_t>(limit, 1));
  };
  const std::int64_t jobs = s.jobs.count(model).total();
  if (s.config.max_waiting_jobs > 0) return ratio(jobs, s.config.max_waiting_jobs);
  if (jobs < kAlwaysAdmitted) return 0;
  const std::int64_t own = jobs - (is_replicated ? 0 : s.jobs.count_parked(model));
  const std::int64_t all = std::ssize(s.jobs) + (is_replicated ? s.jobs.count_parked() : 0);
  const double of_memory = ratio(own, s.config.memory_bytes / 2 / bytes_per_job - all);
  if (s.disk.total() == 0) return of_memory;
  return std::max(of_memory,
                  ratio(s.jobs.waiting_bytes(model), s.disk.free() - s.config.disk_reserve_bytes));
}

// A model with a short queue may exceed the limit, so that another's backlog cannot lock it out.
bool has_volatile_space(const State& s, const ModelName& model) {
  const std::int64_t limit = s.config.max_volatile_bytes;
  return s.jobs.volatile_bytes() < limit || (s.jobs.volatile_bytes() < 2 * limit &&
                                             2 * s.jobs.count(model).total() < std::ssize(s.jobs));
}

std::string disk_problem(const State& s) {
  return fmt::format("disk full: {} left, {} are kept in reserve", format_bytes(s.disk.free()),
                     format_bytes(s.config.disk_reserve_bytes));
}

Asker asker_of(const State& s, const UserInput& input) {
  Asker asker;
  if (is_answer_topic(s.config, input.response_topic)) {
    asker.response_topic = input.response_topic;
  }
  if (input.correlation.size() <= kMaxCorrelationBytes) asker.correlation = input.correlation;
  return asker;
}

// A message on hyps/<model>/input/status would also arrive as a status.
bool is_source(const std::string& name) {
  return name.empty() || (is_valid_name(name) && name != "status");
}

// Returns what is wrong with the input's properties, or an empty string.
std::string fault_of_request(const State& s, const UserInput& input) {
  const bool has_own_topic =
      !input.response_topic.empty() && input.response_topic != bus::output_topic(input.model);
  if (has_own_topic && !is_answer_topic(s.config, input.response_topic)) {
    return "this response topic cannot be used; use one outside hyps/ and the Home Assistant "
           "prefix";
  }
  if (input.correlation.size() > kMaxCorrelationBytes) {
    return fmt::format("correlation data is limited to {} bytes", kMaxCorrelationBytes);
  }
  if (!input.job_id.empty() && !is_valid_name(input.job_id)) {
    return "a job-id is 1 to 64 of A-Z a-z 0-9 . _ - and does not begin with . or -";
  }
  if (!is_source(input.source)) {
    return "a source is 1 to 64 of A-Z a-z 0-9 . _ -, does not begin with . or - and is not "
           "called status; in a topic, it is the one level after input/";
  }
  if (!input.keep.empty() && input.keep != "all" && input.keep != kNewest) {
    return "keep must be 'all' or 'newest'";
  }
  if (!input.durability.empty() && input.durability != "full" && input.durability != "none") {
    return "durability must be 'full' or 'none'";
  }
  if (!input.outputs.empty() && input.outputs != "keep") return "outputs must be 'keep' or absent";
  return {};
}

std::optional<Failure> fault_of(const State& s, const UserInput& input) {
  if (std::string fault = fault_of_request(s, input); !fault.empty())
    return Failure{FailureCode::bad_request, std::move(fault)};
  const auto* model = s.models.find(input.model);
  if (model == nullptr) {
    return Failure{FailureCode::unknown_model,
                   fmt::format("no model is called '{}'; deploy it first", input.model.text)};
  }
  if (model->state == ModelState::failed)
    return Failure{FailureCode::model_failed, "the model cannot be run: " + model->problem};
  if (input.payload.empty()) return Failure{FailureCode::bad_input, "the input is empty"};
  if (static_cast<std::int64_t>(input.payload.size()) > s.config.max_image_bytes) {
    return Failure{FailureCode::input_too_large,
                   fmt::format("the input has {}, more than the {} allowed",
                               format_bytes(static_cast<std::int64_t>(input.payload.size())),
                               format_bytes(s.config.max_image_bytes))};
  }
  return std::nullopt;
}

bool is_durable(const State& s, const UserInput& input) {
  if (!input.durability.empty()) return input.durability != "none";
  const auto* model = s.models.find(input.model);
  return model == nullptr || model->spec.is_durable();
}

// A client that sends NumPy arrays (.npy or .npz), as a parent cluster does, expects arrays back.
bool wants_outputs(const UserInput& input) {
  const std::string_view payload = input.payload.text();
  return input.outputs == "keep" || payload.starts_with("\x93NUMPY") ||
         payload.starts_with("PK\3\4");
}

// A sender that waits for a reply always gets one.
bool may_be_ignored(const UserInput& input) {
  return input.is_retained && input.response_topic.empty() && input.job_id.empty();
}

std::string retained_key(const UserInput& input) { return input.model.text + "/" + input.source; }

Status check_replay(const State& s, const protocol::Replay& replay) {
  const std::string& id = replay.job.text;
  if (s.find_summary(replay.as) != nullptr) {
    return invalid("there is a job called '" + replay.as.text + "' already");
  }
  if (s.jobs.contains(replay.job)) return invalid("job " + id + " is not finished yet");
  if (!s.finished.contains(replay.job)) {
    return Error{ErrorKind::not_found, "no job is called '" + id + "'"};
  }
  if (!s.finished.has_feature_maps(replay.job)) {
    return Error{ErrorKind::not_found,
                 "the input of job " + id +
                     " is not kept any more (the hub's keep_failed_jobs, keep_feature_maps)"};
  }
  if (!is_valid_name(replay.as.text))
    return invalid("'" + replay.as.text + "' is not a valid job name");
  return {};
}

}  // namespace

std::string queue_problem(const State& s, const ModelName& model) {
  if (fill_of(s, model) < 1) return {};
  return fmt::format("the queue is full: {} jobs wait for {}", s.jobs.count(model).total(),
                     model.text);
}

std::optional<Failure> refusal_reason(const State& s, const ModelName& model,
                                      const std::string& source, bool is_durable) {
  if (is_durable && s.disk.is_full()) return Failure{FailureCode::disk_full, disk_problem(s)};
  if (!is_durable && !has_volatile_space(s, model)) {
    return Failure{FailureCode::queue_full,
                   fmt::format("the queue is full: images with durability none occupy {} of "
                               "memory; send fewer, or raise "
                               "max_volatile_bytes",
                               format_bytes(s.jobs.volatile_bytes()))};
  }
  std::string problem = queue_problem(s, model);
  if (problem.empty()) return {};
  const std::int64_t limit =
      s.config.max_waiting_jobs > 0 ? s.config.max_waiting_jobs : s.jobs.count(model).total();
  const bool is_within_share = s.jobs.count({model, source}) * kSharesPerQueue < limit;
  // Clients choose the names of sources, so the shares need a common bound.
  if (is_within_share && fill_of(s, model) < 2) return {};
  return Failure{FailureCode::queue_full, std::move(problem)};
}

std::string overload_reason(const State& s) {
  if (s.disk.is_full()) return disk_problem(s);
  std::string problem;
  for (const auto& [name, model] : s.models) {
    problem = queue_problem(s, name);
    if (problem.empty()) break;
  }
  return problem;
}

std::int64_t count_violations(const State& s, const JobId& job) {
  return std::ranges::count(s.violations, job, &InvariantViolation::job);
}

JobSummary describe(const UserInput& input) {
  // A gateway knows its frames by their IDs, and hashing them would slow the hub.
  const auto identity = input.is_discoverable ? image::identify(input.payload) : image::Identity();
  JobSummary job;
  job.model = input.model;
  const std::string& id = input.job_id.empty() ? identity.job_id : input.job_id;
  if (is_valid_name(id)) job.id = JobId(id);
  if (is_valid_name(input.source)) job.source = input.source;
  job.name = (input.name.empty() ? identity.name : input.name).substr(0, image::kMaxNameBytes);
  job.image_sha256 = identity.sha256;
  return job;
}

Intake::Intake(State& state, JobStore& store, Publisher& publisher, Lifecycle& lifecycle,
               Backlog& backlog)
    : Rules(state),
      jobs_(state.jobs),
      models_(state.models),
      offers_(state.offers),
      frame_load_(state.frame_load),
      random_(state.random),
      store_(store),
      publisher_(publisher),
      lifecycle_(lifecycle),
      backlog_(backlog) {}

void Intake::on_user_input(const UserInput& input, const Receipt& receipt) {
  const JobSummary job = describe(input);
  find_parked_job(s_, io_, job.id, [this, input, job, receipt](const ParkedJob* parked) {
    admit(input, job, receipt, parked);
  });
}

void Intake::admit(const UserInput& input, JobSummary job, const Receipt& receipt,
                   const ParkedJob* parked) {
  job.is_durable = is_durable(s_, input);
  const Asker asker = asker_of(s_, input);
  const auto turn_down = [&](const Failure& why) {
    if (!receipt.write_refusal) return refuse(job, asker, why);
    receipt.write_refusal(why);
    io_.sync([this, job, asker, why](const Status&) {
      refuse(job, asker, why);
      io_.sync([](const Status&) {});  // The outbox may now have the only copy.
    });
  };
  if (receipt.refusal) return turn_down(*receipt.refusal);
  if (const auto fault = fault_of(s_, input)) return turn_down(*fault);
  if (input.begins_stream) models_.demand(input.model).expect_stream(s_.now.steady);
  const Digest image = job.image = digest_of(input.payload.bytes());
  const std::string* retained =
      may_be_ignored(input) ? lookup(retained_, retained_key(input)) : nullptr;
  if (retained != nullptr && *retained == image.hex()) return;
  // Before 0.7.0, this key of a JSON payload had no meaning, so a publisher may reuse its value.
  const JobSummary* known = parked != nullptr ? &parked->record.summary : s_.find_summary(job.id);
  if (input.job_id.empty() && known != nullptr &&
      (known->model != job.model || known->image != image)) {
    job.id = {};
    parked = nullptr;
  }
  const bool is_named = !job.id.empty();
  if (!is_named) job.id = receipt.job;
  if (!job.id.empty() && answer_repeated(input, job, parked)) return;
  if (!is_named) job.id = {};  // A refusal names no job.
  if (const auto reason = refusal_reason(s_, input.model, input.source, job.is_durable))
    return turn_down(*reason);
  const std::int64_t rate = s_.config.user_jobs_per_second;
  if (rate > 0 && !input.has_waited && !allowance_.take(input.user, rate, s_.now.steady)) {
    return turn_down({FailureCode::rate_limited,
                      fmt::format("{} sent more than {} images per second",
                                  input.user.empty() ? "anonymous clients" : input.user, rate)});
  }
  if (!is_named) job.id = receipt.job;
  accept(input, std::move(job), {}, [](const Status&) {});
  if (may_be_ignored(input)) remember_retained(input, image);
}

void Intake::refuse(const JobSummary& job, const Asker& asker, const Failure& why) {
  ++tally_.refused[why.code];
  due_.status = true;
  notices_.push_back(
      {.kind = Notice::Kind::refused, .job = {}, .what = why.message, .code = why.code});
  io_.log(Log::Level::warn, "job.refused",
          {{"model", job.model.text}, {"job", job.id.text}, {"error", why.message}});
  publisher_.publish_refusal(job, why, asker);
}

void Intake::refuse_unstored(const Job& job, const Error& error) {
  for (const Asker& asker : job.record().askers) {
    refuse(job.summary(), asker,
           {FailureCode::storage_failed,
            "the input could not be stored (disk full?): " + error.message});
  }
}

// A job ID that has been seen names the same job. Returns false if the ID is new.
bool Intake::answer_repeated(const UserInput& input, const JobSummary& job,
                             const ParkedJob* parked) {
  const Asker asker = asker_of(s_, input);
  const JobSummary* known = parked != nullptr ? &parked->record.summary : s_.find_summary(job.id);
  if (known == nullptr) {
    if (count_violations(s_, job.id) < kMaxViolations) return false;
    refuse(job, asker, {FailureCode::internal_error, kViolationError});
  } else if (known->model != job.model || known->image != job.image) {
    refuse(job, asker,
           {FailureCode::bad_request, "this job-id was used before, for another model or input"});
  } else if (parked != nullptr) {
    backlog_.add_asker(*parked, asker);
  } else if (Job* unfinished = jobs_.find(job.id)) {
    unfinished->add_asker(asker);
  } else {
    read_job(s_, io_, job.id, [this, job, asker](const Result<JobRecord>& stored) {
      if (!stored.ok()) {
        return refuse(job, asker,
                      {FailureCode::storage_failed,
                       "the stored result cannot be read: " + stored.error().message});
      }
      publisher_.publish(stored->summary, stored->answer, asker);
    });
  }
  return true;
}

void Intake::remember_retained(const UserInput& input, const Digest& image) {
  constexpr std::size_t kMaxSources = 256;
  const std::string source = retained_key(input);
  store::Batch batch;
  if (!retained_.contains(source) && retained_.size() >= kMaxSources) {
    batch.deletes.push_back(kRetainedInputs + retained_.extract(retained_.begin()).key());
  }
  retained_[source] = image.hex();
  batch.puts.emplace_back(kRetainedInputs + source, Blob::of(image.hex()));
  if (is_durable(s_, input)) io_.persist(std::move(batch));
}

JobId Intake::new_job_id() {
  for (;;) {
    JobId id(fmt::format("{:016x}", random_.next()));
    if (s_.find_summary(id) == nullptr) return id;
  }
}

// `then` is called once the job is accepted, or with the reason why it is not.
void Intake::accept(const UserInput& input, JobSummary described, const std::string& detail,
                    const Io::OnStatus& then) {
  JobRecord record{std::move(described)};
  JobSummary& job = record.summary;
  if (job.id.empty()) job.id = new_job_id();
  const JobId id = job.id;
  job.is_promised = false;
  job.sequence = jobs_.next_sequence();
  job.accepted_unix_ms = s_.now.unix_ms;
  job.keeps_newest =
      input.keep.empty() ? models_.at(input.model).spec.keeps_newest() : input.keep == kNewest;
  job.is_durable = is_durable(s_, input);
  job.keeps_outputs = wants_outputs(input);
  job.keeps_checkpoints = job.is_durable && input.outputs == "keep";
  job.is_discoverable = input.is_discoverable;
  if (!input.is_discoverable && input.name == protocol::kRecheckName)
    job.purpose = Purpose::recheck;
  record.askers.push_back(asker_of(s_, input));
  record.timeline.push_back({.n = record.next_event++,
                             .unix_ms = s_.now.unix_ms,
                             .event = EventKind::accepted,
                             .detail = detail});
  models_.demand(input.model).add_job(s_.now.steady);
  // A camera's gateway reports all of its frames, also those that needed no permit.
  if (job.keeps_newest && !offers_[input.model].arrive(input.source, id, s_.now.steady) &&
      !offers_[input.model].cameras().contains(input.source)) {
    frame_load_.note_published(s_.now.steady);
  }
  if (models_.note_image(input.model, input.payload.size())) due_.snapshot = true;
  store_.add(std::move(record), input.payload,
             [this, id, then, is_replay = !detail.empty()](const Status& status) {
               on_written(id, status, is_replay, then);
             });
}

// The job starts before its sync, which hides the latency of the disk.
void Intake::on_written(const JobId& id, const Status& status, bool is_replay,
                        const Io::OnStatus& then) {
  Job* job = jobs_.find(id);
  if (job == nullptr) return;
  if (!status.ok()) {
    refuse_unstored(*job, status.error());
    return then(status);
  }
  // A repeated request for a replay looks for its job only in memory.
  if (is_replay || !backlog_.takes(*job)) lifecycle_.enqueue(*job);
  const auto promise = [this, id, then](const Status& synced) {
    on_synced(id, synced);
    then(synced);
  };
  if (!job->is_durable()) return promise({});
  io_.sync(promise);
}

void Intake::on_synced(const JobId& id, const Status& status) {
  Job* job = jobs_.find(id);
  if (job == nullptr) return;
  if (!status.ok()) {
    refuse_unstored(*job, status.error());
    return lifecycle_.forget(*job);  // It may have started, but nothing has been published of it.
  }
  const bool is_for_backlog = job->is(JobState::accepting);
  if (is_for_backlog) lifecycle_.enqueue(*job);
  job->promise();
  ++tally_.models[job->model()].accepted;
  due_.status = true;
  io_.log(log_level_of(job->summary()), "job.accepted",
          {{"job", id.text}, {"model", job->model().text}});
  // The outcome follows when it is synced too.
  for (const TimelineEvent& event : job->record().timeline) {
    if (!ends_job(event.event) && !job->is_pending(event))
      publisher_.publish_event(job->summary(), event);
  }
  notices_.push_back({Notice::Kind::accepted, id});
  if (is_for_backlog) backlog_.add(*job);
}

JobId Intake::add_internal_job(JobSummary summary, const Blob& image,
                               std::function<void(const JobId&)> on_failure) {
  JobId id = summary.id = new_job_id();
  summary.keeps_outputs = true;
  summary.sequence = jobs_.next_sequence();
  summary.accepted_unix_ms = s_.now.unix_ms;
  summary.image = digest_of(image.bytes());
  Job& job = store_.add({std::move(summary)}, image,
                        [id, on_failure = std::move(on_failure)](const Status& status) {
                          if (!status.ok()) on_failure(id);
                        });
  if (const PlanState* plan = s_.plans.find(models_.at(job.model()).plan))
    lifecycle_.start(job, *plan);
  due_.schedule = true;
  return id;
}

void Intake::on_replay(const Peer& peer, const protocol::Replay& replay) {
  const JobSummary* original = s_.find_summary(replay.job);
  const auto reply = [this, peer, replay,
                      model = original != nullptr ? original->model
                                                  : ModelName()](const Status& status) {
    if (!status.ok()) return io_.refuse(peer, replay.request, status.error());
    JsonText text;
    text.open('{').key("job").add(replay.as.text).key("model").add(model.text);
    text.key("replay_of").add(replay.job.text).close('}');
    io_.send(peer, protocol::Reply{replay.request, text.take()});
  };
  // The request is repeated if its reply is late or was lost.
  const JobSummary* copy = s_.find_summary(replay.as);
  if (original != nullptr && copy != nullptr && copy != original && copy->is_promised &&
      copy->model == original->model && copy->image == original->image) {
    return reply({});
  }
  if (const Status status = check_replay(s_, replay); !status.ok()) return reply(status);
  read_tensor(s_, io_, replay.job, partition::kImageTensor,
              [this, job = s_.finished.at(replay.job).summary, id = replay.as,
               reply](const Result<Blob>& image) { accept_replay(job, id, image, reply); });
}

void Intake::accept_replay(const JobSummary& original, const JobId& id, const Result<Blob>& image,
                           const Io::OnStatus& then) {
  if (!image.ok()) return then(image.error());
  if (digest_of(image->bytes()) != original.image) {
    return then(Error{ErrorKind::corrupt, "the stored input of job " + original.id.text +
                                              " is damaged; send the input again"});
  }
  const UserInput input{original.model, *image, id.text, {}, {}, original.source, "all"};
  if (const auto fault = fault_of(s_, input)) return then(invalid(fault->message));
  if (const auto reason = refusal_reason(s_, input.model, input.source, is_durable(s_, input)))
    return then(Error{ErrorKind::overloaded, reason->message});
  JobSummary job = describe(input);
  job.image = original.image;
  job.name = original.name;
  accept(input, std::move(job), "replay of " + original.id.text, then);
}

void Intake::on_cancel(const Peer& peer, const protocol::Cancel& cancel) {
  find_parked_job(s_, io_, cancel.job, [this, peer, cancel](const ParkedJob* parked) {
    if (parked == nullptr) return cancel_loaded(peer, cancel);
    backlog_.load(*parked, [this, peer, cancel] { cancel_loaded(peer, cancel); });
  });
}

void Intake::cancel_loaded(const Peer& peer, const protocol::Cancel& cancel) {
  constexpr std::size_t kMaxPerRequest = 1000;  // Their results are published in one round.
  const bool is_one = !cancel.job.empty();
  if (is_one ? s_.find_summary(cancel.job) == nullptr : !models_.contains(cancel.model)) {
    const std::string what =
        is_one ? "job is called '" + cancel.job.text : "model is called '" + cancel.model.text;
    return io_.refuse(peer, cancel.request, {ErrorKind::not_found, "no " + what + "'"});
  }
  // A job that is accepting or closing is left alone, because its write is about to end.
  std::vector<Job*> jobs = is_one ? std::vector{jobs_.find(cancel.job)} : jobs_.all();
  std::erase_if(jobs, [&](const Job* job) {
    return job == nullptr || is_internal(job->summary()) ||
           (!is_one && job->model() != cancel.model) ||
           !(job->is(JobState::waiting) || job->is(JobState::running));
  });
  std::size_t cancelled = std::min(jobs.size(), kMaxPerRequest);
  const std::int64_t parked = is_one ? 0 : s_.jobs.count_parked(cancel.model);
  const std::size_t left = jobs.size() - cancelled + static_cast<std::size_t>(parked);
  if (parked > 0 && jobs.size() == cancelled) backlog_.hurry(cancel.model);
  for (Job* job : std::span(jobs).first(cancelled))
    lifecycle_.fail(*job, {FailureCode::cancelled, "cancelled"});
  // The job may have been cancelled by the same request before, if its reply was lost.
  if (is_one && s_.find_summary(cancel.job)->error_code == FailureCode::cancelled) cancelled = 1;
  // The reply waits for the disk, so that a power cut cannot bring cancelled jobs back.
  io_.confirm(peer, cancel.request, dump({{"cancelled", cancelled}, {"left", left}}));
}

}  // namespace hyps::hub

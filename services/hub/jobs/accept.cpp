#include "services/hub/jobs/accept.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "common/base/units.hpp"
#include "services/hub/jobs/admission.hpp"
#include "services/hub/jobs/answers.hpp"
#include "services/hub/jobs/jobs.hpp"
#include "services/hub/jobs/publishing.hpp"
#include "services/hub/jobs/retained_inputs.hpp"
#include "services/hub/jobs/timeline.hpp"
#include "services/hub/storage/job_json.hpp"
#include "services/hub/storage/keys.hpp"
#include "services/hub/storage/records.hpp"

namespace hyps::hub {

JobId new_job_id(State& s) {
  for (;;) {
    JobId id(fmt::format("{:016x}", s.random.next()));
    if (s.find_summary(id) == nullptr) return id;
  }
}

namespace {

constexpr std::size_t kMaxPictureName = 100;

Asker asker_of(const State& s, const UserInput& input) {
  Asker asker;
  if (is_answer_topic(s.config, input.response_topic)) {
    asker.response_topic = input.response_topic;
  }
  if (input.correlation.size() <= kMaxCorrelationBytes) asker.correlation = input.correlation;
  return asker;
}

void refuse(State& s, const JobSummary& job, const Asker& asker, const std::string& why) {
  ++s.tally.refused;
  s.io.log(Log::Level::warn, "job.refused",
           {{"model", job.model.text}, {"job", job.id.text}, {"error", why}});
  publish_answer(s, {}, job.model, failed_answer(job, "refused", why), asker);
}

void refuse(State& s, const UserInput& input, const std::string& why) {
  JobSummary job;
  job.model = input.model;
  if (is_valid_name(input.job_id)) job.id = JobId(input.job_id);
  if (is_valid_name(input.source)) job.source = input.source;
  refuse(s, job, asker_of(s, input), why);
}

// hyps/<model>/input/status is read as a status, too, and would come twice.
bool is_source(const std::string& name) {
  return name.empty() || (is_valid_name(name) && name != "status");
}

// What is wrong with the input itself; empty: nothing.
std::string fault_of(const State& s, const UserInput& input) {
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
  const auto* model = s.models.find(input.model);
  if (model == nullptr) {
    return fmt::format("no model is called '{}'; deploy it first", input.model.text);
  }
  if (model->state == "failed") {
    return fmt::format("the model cannot be run: {}", model->problem);
  }
  if (input.payload.empty()) return "the input is empty";
  if (static_cast<std::int64_t>(input.payload.size()) > s.config.max_image_bytes) {
    return fmt::format("the input has {}, more than the {} allowed",
                       format_bytes(static_cast<std::int64_t>(input.payload.size())),
                       format_bytes(s.config.max_image_bytes));
  }
  return {};
}

void answer_again(State& s, const UserInput& input, const Finished& job) {
  UserInput asked = input;
  asked.payload = {};
  s.io.read(job_key(job.summary.id), [&s, input = std::move(asked)](const Result<Blob>& record) {
    const Result<Job> stored = decode_job(record);
    if (!stored.ok()) {
      return refuse(s, input, "the stored result cannot be read: " + stored.error().message);
    }
    publish_answer(s, stored->summary.id, stored->summary.model, stored->answer,
                   asker_of(s, input));
  });
}

// The same job-id is the same job: nothing is computed again. True: it is dealt with.
bool answer_repeated(State& s, const UserInput& input) {
  const JobId id(input.job_id);
  Job* const running = s.jobs.find(id);
  const auto* finished = s.finished.find(id);
  if (running == nullptr && finished == nullptr) return false;
  const JobSummary& known = running != nullptr ? running->summary : finished->summary;
  if (known.model != input.model || known.image != digest_of(input.payload.bytes())) {
    refuse(s, input, "this job-id was used before, for another model or input");
  } else if (running == nullptr) {
    answer_again(s, input, *finished);
  } else {
    auto& askers = running->askers;
    const Asker asker = asker_of(s, input);
    const bool known_asker = std::find(askers.begin(), askers.end(), asker) != askers.end();
    if (!known_asker && askers.size() < kMaxAskers) askers.push_back(asker);
  }
  return true;
}

void refuse_unpromised(State& s, const Job& job, const Error& error) {
  for (const Asker& asker : job.askers) {
    refuse(s, job.summary, asker, "the input could not be stored (disk full?): " + error.message);
  }
}

void on_promised(State& s, const JobId& id, const Status& status) {
  Job* job = s.jobs.find(id);
  if (job == nullptr) return;
  if (!status.ok()) {
    refuse_unpromised(s, *job, status.error());
    return forget_job(s, *job);  // it may have begun, but nobody has been told of it
  }
  job->summary.is_promised = true;
  ++s.tally.models[job->summary.model].accepted;
  s.due.status = true;
  s.io.log(log_level_of(job->summary), "job.accepted",
           {{"job", id.text}, {"model", job->summary.model.text}});
  // With what has happened since; the outcome is told when it is synced.
  for (const TimelineEvent& event : job->timeline) {
    if (!is_outcome(event) && !job->pending_events.contains(event.n)) tell(s, job->summary, event);
  }
  s.notices.push_back({Notice::Kind::accepted, id});
}

using Then = std::function<void(const Status&)>;

// It begins while the disk is still busy with it.
void on_written(State& s, const JobId& id, const Status& status, const Then& then) {
  Job* job = s.jobs.find(id);
  if (job == nullptr) return;
  if (!status.ok()) {
    refuse_unpromised(s, *job, status.error());
    s.jobs.remove(id);
    if (then) then(status);
    return;
  }
  s.jobs.remove_tombstone(id);
  s.due.schedule = true;
  enqueue(s, *job);
  const auto promise = [&s, id, then](const Status& synced) {
    on_promised(s, id, synced);
    if (then) then(synced);
  };
  if (!job->summary.is_durable) return promise({});
  s.io.sync(promise);
}

bool is_durable(const State& s, const UserInput& input) {
  return input.durability.empty() ? s.models.at(input.model).options.durable
                                  : input.durability != "none";
}

// A client that sends NumPy arrays (.npy or .npz), as a parent cluster does, expects arrays back.
bool wants_outputs(const UserInput& input) {
  const std::string_view payload = input.payload.text();
  return input.outputs == "keep" || payload.starts_with("\x93NUMPY") ||
         payload.starts_with("PK\3\4");
}

void accept(State& s, const UserInput& input, const std::string& detail, const Then& then) {
  const JobId id = input.job_id.empty() ? new_job_id(s) : JobId(input.job_id);
  Job job;
  job.summary.id = id;
  job.summary.model = input.model;
  job.summary.sequence = s.jobs.next_sequence();
  job.summary.accepted_unix_ms = s.now.unix_ms;
  job.summary.image = digest_of(input.payload.bytes());
  job.summary.source = input.source;
  job.summary.name = input.name.substr(0, kMaxPictureName);
  job.summary.keeps_newest =
      input.keep.empty() ? s.models.at(input.model).options.keep_newest : input.keep == kNewest;
  job.summary.is_durable = is_durable(s, input);
  job.summary.keeps_outputs = wants_outputs(input);
  job.summary.is_discoverable = input.is_discoverable;
  job.accepted_at = s.now.steady;
  job.askers.push_back(asker_of(s, input));
  const protocol::TensorRef image{partition::kImageTensor, input.payload.size(), job.summary.image};
  job.stored.emplace(image.tensor, image);
  note(s, job, {.event = "accepted", .detail = detail});

  job.summary.is_promised = false;
  s.models.demand(input.model).add_job(s.now.steady);
  if (job.summary.keeps_newest && !s.offers[input.model].arrive(input.source, id, s.now.steady)) {
    s.frame_load.note_published(s.now.steady);
  }
  if (s.models.note_image(input.model, input.payload.size())) s.due.snapshot = true;

  store::Batch batch;
  if (s.jobs.has_tombstone(id)) {
    batch.delete_prefixes = {feature_maps_of(id), feature_map_refs_of(id)};
  }
  batch.puts.emplace_back(feature_map_key(id, image.tensor), input.payload);
  batch.puts.emplace_back(feature_map_ref_key(id, image.tensor), encode_ref(image));
  batch.puts.emplace_back(job_key(id), encode_job(job));
  add_job(s, std::move(job));
  s.io.persist(std::move(batch),
               [&s, id, then](const Status& status) { on_written(s, id, status, then); });
}

}  // namespace

void on_user_input(State& s, const UserInput& input) {
  if (const std::string fault = fault_of(s, input); !fault.empty()) {
    return refuse(s, input, fault);
  }
  if (is_repeated_retained(s, input)) return;
  if (!input.job_id.empty() && answer_repeated(s, input)) return;
  if (const std::string reason = refusal_reason(s, input.model, input.source, is_durable(s, input));
      !reason.empty()) {
    s.due.status = true;
    return refuse(s, input, reason);
  }
  const std::int64_t pace = s.config.user_jobs_per_second;
  if (pace > 0 && !s.allowance.take(input.user, pace, s.now.steady)) {
    return refuse(s, input,
                  fmt::format("{} sent more than {} images per second",
                              input.user.empty() ? "anonymous clients" : input.user, pace));
  }
  accept(s, input, {}, {});
  remember_retained(s, input, is_durable(s, input));
}

void accept_replay(State& s, const UserInput& input, const std::string& detail, const Then& then) {
  if (const std::string fault = fault_of(s, input); !fault.empty()) {
    return then(Error{ErrorKind::invalid, fault});
  }
  if (const std::string reason = refusal_reason(s, input.model, input.source, is_durable(s, input));
      !reason.empty()) {
    return then(Error{ErrorKind::overloaded, reason});
  }
  accept(s, input, detail, then);
}

JobId add_internal_job(State& s, JobSummary summary, const Blob& image,
                       std::function<void(const JobId&)> on_failure) {
  Job job;
  job.summary = std::move(summary);
  JobId id = job.summary.id = new_job_id(s);
  job.summary.keeps_outputs = true;
  job.summary.state = JobState::waiting;
  job.summary.sequence = s.jobs.next_sequence();
  job.summary.accepted_unix_ms = s.now.unix_ms;
  job.summary.image = digest_of(image.bytes());
  job.accepted_at = s.now.steady;
  const protocol::TensorRef ref{partition::kImageTensor, image.size(), job.summary.image};
  job.stored.emplace(ref.tensor, ref);
  store::Batch batch;  // not synced: nobody waits for it
  batch.puts.emplace_back(feature_map_key(id, ref.tensor), image);
  batch.puts.emplace_back(feature_map_ref_key(id, ref.tensor), encode_ref(ref));
  batch.puts.emplace_back(job_key(id), encode_job(job));
  Job& added = add_job(s, std::move(job));
  if (const PlanState* plan = s.plans.find(s.models.at(added.summary.model).plan)) {
    s.jobs.start(added, *plan);
  }
  s.due.schedule = true;
  s.io.persist(std::move(batch), [id, on_failure = std::move(on_failure)](const Status& status) {
    if (!status.ok() && on_failure) on_failure(id);
  });
  return id;
}

}  // namespace hyps::hub

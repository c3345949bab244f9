#include "services/hub/jobs/results.hpp"

#include <nlohmann/json.hpp>

#include "common/base/json.hpp"
#include "common/base/json_text.hpp"
#include "common/cluster/messaging/access.hpp"
#include "common/cluster/messaging/topics.hpp"
#include "common/vision/types/codec.hpp"
#include "services/hub/jobs/short_result.hpp"
#include "services/hub/storage/job_json.hpp"
#include "services/hub/storage/keys.hpp"

namespace hyps::hub {

using nlohmann::json;

namespace {

json header_of(const JobSummary& job, protocol::JobState state) {
  json header{{"job", job.id.text}, {"model", job.model.text}, {"state", state}};
  if (!job.revision.empty()) header["revision"] = job.revision;
  if (!job.source.empty()) header["source"] = job.source;
  if (!job.name.empty()) header["name"] = job.name;
  if (!job.image_sha256.empty()) header["image_sha256"] = job.image_sha256;
  if (!job.is_durable) header["durability"] = "none";
  if (job.ended != 0) header["sequence"] = job.ended;
  return header;
}

Publish outcome_for(const JobSummary& job, std::string outcome, const Asker& asker) {
  return {
      .topic = asker.response_topic.empty() ? bus::output_topic(job.model) : asker.response_topic,
      .payload = std::move(outcome),
      .correlation = asker.correlation,
      .may_wait = job.state == JobState::superseded,
      .is_outcome = true};
}

}  // namespace

void set_result(const State& s, Job& job, json report) {
  const JobSummary& summary = job.summary();
  report.update(header_of(summary, protocol::JobState::done));
  report["latency_ms"] = summary.latency_ms;
  report["recoveries"] = summary.recoveries;
  report["votes"] = summary.votes;
  std::set<std::string> accelerators;
  for (const Task& task : job.tasks()) {
    const Worker* maker = task.maker() ? s.workers.find(task.maker()->worker) : nullptr;
    if (maker != nullptr && !abilities_of(*maker).is_exact)
      accelerators.insert(maker->info.id.text);
  }
  if (!accelerators.empty()) report["accelerators"] = accelerators;
  std::string text = dump(report);
  report.erase("outputs");  // They can be large, and only subscribers need them.
  auto read = read_result(report);
  auto result = std::make_shared<const ImageResult>(read ? std::move(*read) : ImageResult());
  const ImageResult best = brief(*result, 0);
  job.set_answer(std::move(text), best.is(ImageResult::Kind::tensors) ? "" : to_json_text(best),
                 std::move(result), job.is_fused() ? deployment_of(s, summary.plan) : "");
}

std::string failure_text(const JobSummary& job, protocol::JobState state, const Failure& failure) {
  json result = header_of(job, state);
  add_failure(result, failure);
  if (!job.superseded_by.empty()) result["superseded_by"] = job.superseded_by.text;
  return dump(result);
}

std::string as_failure(std::string_view result, const Failure& failure) {
  const json whole = parse_json_or_discard(result);
  json outcome{{"state", protocol::JobState::failed}};
  add_failure(outcome, failure);
  for (const char* key :
       {"job", "model", "revision", "source", "name", "image_sha256", "durability", "sequence"}) {
    if (whole.contains(key)) outcome[key] = whole[key];
  }
  return dump(outcome);
}

std::string to_line(const JobSummary& job, const TimelineEvent& event) {
  JsonText out;
  const auto add_names = [&](const char* key, const std::vector<std::string>& names) {
    if (!names.empty()) out.key(key).raw(dump(names));
  };
  out.open('{');
  add_names("agree", event.facts.agree);
  if (event.compute_ms) out.key("compute_ms").add(*event.compute_ms);
  if (event.computed_at) out.key("computed_at_ms").add(*event.computed_at);
  if (!event.detail.empty()) out.key("detail").add(event.detail);
  add_names("differ", event.facts.differ);
  if (!job.is_durable) out.key("durability").add("none");
  out.key("event").add(enum_name(event.event));
  out.key("id").add(job.id.text + '/' + std::to_string(event.n));
  out.key("job").add(job.id.text);
  if (event.load_ms) out.key("load_ms").add(*event.load_ms);
  out.key("model").add(job.model.text);
  out.key("ms").add(event.ms);
  out.key("n").add(event.n);
  if (!event.partition.empty()) out.key("partition").add(event.partition);
  if (event.sent_at) out.key("sent_at_ms").add(*event.sent_at);
  if (!event.facts.taken_from.empty()) out.key("taken_from").add(event.facts.taken_from);
  out.key("unix_ms").add(event.unix_ms);
  if (!event.worker.empty()) out.key("worker").add(event.worker);
  out.close('}');
  return out.take();
}

std::string deployment_of(const State& s, const PlanId& plan) {
  const auto* model = s.models.find(s.plans.at(plan).model);
  if (model == nullptr || model->plan != plan) return plan.text;
  std::string files;
  for (const auto& file : model->files) files += file.digest.hex();
  return digest_of(std::string_view(files)).hex();
}

bool is_answer_topic(const Config& config, const std::string& topic) {
  constexpr std::size_t kMaxTopicBytes = 512;
  if (topic.empty() || topic.size() > kMaxTopicBytes) return false;
  if (topic.find_first_of(std::string("+#\0", 3)) != std::string::npos) return false;
  if (topic.front() == '$') return false;
  // The access list gives Home Assistant the default prefix, whatever the hub is configured with.
  for (const std::string& prefix : {std::string("homeassistant"), config.home_assistant}) {
    if (!prefix.empty() && (topic + "/").starts_with(prefix + "/")) return false;
  }
  return !bus::belongs_to_cluster(topic);
}

void Publisher::publish_event(const JobSummary& job, const TimelineEvent& event) {
  if (is_internal(job) || !job.is_promised) return;
  io_.publish_line(bus::events_topic(job.model), to_line(job, event), job.keeps_newest);
}

void Publisher::add(Finished job) {
  const JobId id = job.summary.id;
  const bool is_frame = job.summary.keeps_newest;
  if (job.summary.is_durable) {
    // The result moves from the record to the outbox in one write. The job's marker is deleted
    // later, so a power cut cannot lose both.
    store::Batch batch;
    job.summary.outbox_number = keep(job, batch);
    if (job.is_unsaved || job.summary.outbox_number != 0)
      batch.puts.emplace_back(job_key(id), encode_job(job));
    write(job, std::move(batch));
  }
  finished_.add(std::move(job), /*is_announced=*/false, s_.now.steady);
  // An older frame may still be unpublished, after a restart or if the bus was full.
  is_frame ? publish_pending() : publish_to_all(id);
  due_.prune = true;
}

// An absent subscriber depends on these entries, so a full disk only delays them.
void Publisher::write(const Finished& job, store::Batch batch) {
  if (batch.empty()) return;
  if (job.marks->empty()) return io_.persist(std::move(batch));
  io_.persist_until_done(
      [this, batch = std::move(batch), record = job_key(job.summary.id), id = job.summary.id,
       is_retry = std::make_shared<bool>(false)] {
        store::Batch current = batch;
        if (!std::exchange(*is_retry, true)) return current;
        if (!s_.finished.contains(id))
          std::erase_if(current.puts, [&](const auto& put) { return put.first == record; });
        current.puts.emplace_back(kOutboxExtent, encode_outbox_extent(s_.outbox));
        return current;
      },
      [] {});
}

void Publisher::send(const JobSummary& job, Publish message) {
  if (is_finished(job.state)) {  // A refused image has no job.
    message.answer_of = job.id;
    finished_.begin_message(job.id);
  }
  io_.emit(std::move(message));
}

void Publisher::keep_and_send(const JobSummary& job, Publish message) {
  store::Batch batch;
  if (const auto mark = job.is_durable ? outbox_.keep(message, 0, batch) : std::nullopt) {
    message.properties.emplace_back(bus::plugin::kMarkProperty, mark->text());
    io_.persist(std::move(batch));
  }
  send(job, std::move(message));
}

void Publisher::publish(const JobSummary& job, const std::string& outcome, const Asker& asker) {
  keep_and_send(job, outcome_for(job, outcome, asker));
}

std::optional<Publish> Publisher::short_form(const JobSummary& job,
                                             const std::string& outcome) const {
  const auto* model = s_.models.find(job.model);
  if (model == nullptr || !model->spec.short_results) return std::nullopt;
  const std::string topic = bus::short_output_topic(job.model);
  return outcome_for(job, short_result(outcome, topic), {topic, {}});
}

void Publisher::publish_refusal(const JobSummary& job, const Failure& why, const Asker& asker) {
  const std::string outcome = failure_text(job, protocol::JobState::refused, why);
  publish(job, outcome, asker);
  if (!asker.response_topic.empty()) return;
  if (auto message = short_form(job, outcome)) keep_and_send(job, std::move(*message));
}

// The first message is for the model's output topic.
std::vector<Publish> Publisher::messages_of(const Finished& job) const {
  Asker subscribers;
  for (const Asker& asker : job.askers) {
    if (asker.response_topic.empty()) subscribers = asker;
  }
  std::vector<Publish> messages;
  messages.push_back(outcome_for(job.summary, job.answer, subscribers));
  if (auto message = short_form(job.summary, job.answer)) messages.push_back(std::move(*message));
  for (const Asker& asker : job.askers) {
    // A job that an earlier release accepted may name a topic that is reserved now.
    if (is_answer_topic(s_.config, asker.response_topic))
      messages.push_back(outcome_for(job.summary, job.answer, asker));
  }
  return messages;
}

std::int64_t Publisher::keep(Finished& job, store::Batch& batch) {
  job.marks.emplace();
  if (!outbox_.has_subscribers()) return 0;
  std::int64_t first = 0;
  std::uint64_t sequence = job.summary.ended;
  for (const Publish& message : messages_of(job)) {
    if (const auto mark = outbox_.keep(message, sequence, batch)) {
      job.marks->emplace_back(Asker{message.topic, message.correlation}, mark->text());
      if (sequence != 0) first = mark->number;
    }
    sequence = 0;
  }
  return first;
}

// A retry bears the same marks. After a restart, a result that is in the outbox needs none.
void Publisher::publish_to_all(const JobId& id) {
  Finished& job = finished_.mark_published(id);
  if (!job.marks && job.summary.is_durable && job.summary.outbox_number == 0) {
    store::Batch batch;
    keep(job, batch);
    write(job, std::move(batch));
  }
  for (Publish& message : messages_of(job)) {
    for (const auto& [addressee, mark] : job.marks.value_or(Finished::Marks())) {
      if (addressee == Asker{message.topic, message.correlation})
        message.properties = {{bus::plugin::kMarkProperty, mark}};
    }
    send(job.summary, std::move(message));
  }
}

void Publisher::publish_pending() {
  std::multimap<std::uint64_t, JobId> unpublished;  // Results must keep their order.
  for (const JobId& id : finished_.unannounced()) {
    const Finished& job = finished_.at(id);
    if (!job.published) unpublished.emplace(job.summary.ended, id);
  }
  for (const auto& [sequence, id] : unpublished) publish_to_all(id);
}

void Publisher::tick() {
  if (!io_.is_connected()) return;
  publish_pending();
  const std::vector<JobId> announced = finished_.take_announced();
  store_.mark_announced(announced);
  due_.prune = due_.prune || !announced.empty();
}

}  // namespace hyps::hub

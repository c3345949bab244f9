#include "services/hub/jobs/results.hpp"

#include <nlohmann/json.hpp>

#include "common/base/json.hpp"
#include "common/base/json_text.hpp"
#include "common/cluster/messaging/access.hpp"
#include "common/cluster/messaging/topics.hpp"
#include "common/vision/types/codec.hpp"
#include "services/hub/jobs/short_result.hpp"

namespace hyps::hub {

using nlohmann::json;

namespace {

json header_of(const JobSummary& job, protocol::JobState state) {
  json header{{"job", job.id.text}, {"model", job.model.text}, {"state", state}};
  if (!job.source.empty()) header["source"] = job.source;
  if (!job.name.empty()) header["name"] = job.name;
  if (!job.image_sha256.empty()) header["image_sha256"] = job.image_sha256;
  if (!job.is_durable) header["durability"] = "none";
  if (job.ended != 0) header["sequence"] = job.ended;
  return header;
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
       {"job", "model", "source", "name", "image_sha256", "durability", "sequence"}) {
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
  finished_.add(std::move(job), /*is_announced=*/false, s_.now.steady);
  // An older frame may still be unpublished, after a restart or if the bus was full.
  is_frame ? publish_pending() : publish_to_all(id);
  due_.prune = true;
}

void Publisher::publish(const JobSummary& job, const std::string& outcome, const Asker& asker) {
  Publish message{
      .topic = asker.response_topic.empty() ? bus::output_topic(job.model) : asker.response_topic,
      .payload = outcome,
      .correlation = asker.correlation,
      .may_wait = job.state == JobState::superseded,
      .is_outcome = true};
  if (is_finished(job.state)) {  // A refused image has no job.
    message.answer_of = job.id;
    finished_.begin_message(job.id);
  }
  if (job.is_durable) outbox_.keep(message);
  io_.emit(std::move(message));
}

void Publisher::publish_short(const JobSummary& job, const std::string& outcome) {
  const auto* model = s_.models.find(job.model);
  if (model == nullptr || !model->spec.short_results) return;
  const std::string topic = bus::short_output_topic(job.model);
  publish(job, short_result(outcome, topic), {topic, {}});
}

void Publisher::publish_refusal(const JobSummary& job, const Failure& why, const Asker& asker) {
  const std::string outcome = failure_text(job, protocol::JobState::refused, why);
  publish(job, outcome, asker);
  if (asker.response_topic.empty()) publish_short(job, outcome);
}

void Publisher::publish_to_all(const JobId& id) {
  finished_.mark_published(id);
  const Finished& job = finished_.at(id);
  Asker subscribers;
  for (const Asker& asker : job.askers) {
    if (asker.response_topic.empty()) subscribers = asker;
  }
  publish(job.summary, job.answer, subscribers);
  publish_short(job.summary, job.answer);
  for (const Asker& asker : job.askers) {
    // A job that an earlier release accepted may name a topic that is reserved now.
    if (is_answer_topic(s_.config, asker.response_topic)) publish(job.summary, job.answer, asker);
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

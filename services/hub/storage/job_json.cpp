#include "services/hub/storage/job_json.hpp"

#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include "common/base/encoding.hpp"
#include "common/base/json.hpp"
#include "common/base/json_text.hpp"
#include "common/model/cnn/limits.hpp"

namespace hyps::hub {

using nlohmann::json;

namespace {

void add_event(JsonText& out, const TimelineEvent& event) {
  out.open('[').add(event.n).add(event.unix_ms).add(event.ms).add(enum_name(event.event));
  out.add(event.partition).add(event.worker).add(event.compute_ms).add(event.load_ms);
  out.add(event.detail);
  const bool has_facts = event.facts != EventFacts();
  if (event.computed_at || !event.checkpoints.empty() || has_facts)
    out.add(event.sent_at).add(event.computed_at);
  if (has_facts) {
    const auto& [agree, differ, taken_from] = event.facts;
    out.raw(dump({{"agree", agree}, {"differ", differ}, {"taken_from", taken_from}}));
  }
  for (const auto& [value, digest] : event.checkpoints) {
    out.open('[').add(value.name).add(static_cast<int>(value.type)).open('[');
    for (const std::int64_t extent : value.shape) out.add(extent);
    out.close(']').add(digest.hex()).close(']');
  }
  out.close(']');
}

template <typename Number = double>
std::optional<Number> number_or_nothing(const json& value) {
  if (value.is_null()) return std::nullopt;
  return value.get<Number>();
}

TimelineEvent timeline_event(const json& in) {
  TimelineEvent event;
  event.n = in.at(0).get<std::uint64_t>();
  event.unix_ms = in.at(1).get<std::int64_t>();
  event.ms = in.at(2).get<std::int64_t>();
  event.event = in.at(3).get<EventKind>();
  event.partition = in.at(4).get<std::string>();
  event.worker = in.at(5).get<std::string>();
  event.compute_ms = number_or_nothing(in.at(6));
  event.load_ms = number_or_nothing(in.at(7));
  event.detail = in.at(8).get<std::string>();
  if (in.size() < 11) return event;
  event.sent_at = number_or_nothing<std::int64_t>(in.at(9));
  event.computed_at = number_or_nothing<std::int64_t>(in.at(10));
  for (std::size_t i = 11; i < in.size(); ++i) {
    const json& note = in[i];
    if (note.is_object()) {
      event.facts = {note.at("agree"), note.at("differ"), note.at("taken_from")};
      continue;
    }
    const auto type = std::min(note.at(1).get<cnn::DType>(), cnn::DType::i8);
    const cnn::Value value{note.at(0).get<std::string>(), type, note.at(2).get<cnn::Shape>()};
    const auto digest = Digest::from_hex(note.at(3).get<std::string>());
    if (digest && cnn::shape_fault(value.shape, type).empty())
      event.checkpoints.push_back({value, *digest});
  }
  return event;
}

// A job that is being accepted or closed is written as what it is once the write has succeeded.
const char* state_in_record(const JobRecord& job) {
  const bool is_closing = job.summary.state == JobState::closing;
  return to_string(is_closing ? outcome_of(job.summary) : job.summary.state);
}

JobState state_from_record(const std::string& text) {
  if (text == "waiting") return JobState::waiting;
  if (text == "running") return JobState::running;
  if (text == "superseded") return JobState::superseded;
  return text == "done" ? JobState::done : JobState::failed;
}

JobRecord job_from_json(const json& in) {
  JobRecord job;
  JobSummary& summary = job.summary;
  summary.id = JobId(in.at("job").get<std::string>());
  summary.model = ModelName(in.at("model").get<std::string>());
  summary.plan = PlanId(in.at("plan").get<std::string>());
  summary.revision = in.value("revision", "");
  for (const json& worker : in.value("makers", json::array()))
    summary.makers.emplace_back(worker.get<std::string>());
  summary.state = state_from_record(in.at("state").get<std::string>());
  summary.sequence = in.at("sequence").get<std::uint64_t>();
  summary.ended = in.value("ended", summary.sequence);  // of older records
  summary.outbox_number = in.value("outbox", std::int64_t{0});
  summary.accepted_unix_ms = in.at("accepted").get<std::int64_t>();
  summary.finished_unix_ms = in.at("finished").get<std::int64_t>();
  summary.latency_ms = in.at("latency").get<std::int64_t>();
  summary.recoveries = in.at("recoveries").get<std::int64_t>();
  summary.votes = in.at("votes").get<std::int64_t>();
  summary.stored = in.at("stored").get<std::int64_t>();
  summary.partitions = in.at("partitions").get<std::int64_t>();
  summary.image = Digest::from_hex(in.at("image").get<std::string>()).value_or(Digest{});
  summary.error = in.at("error").get<std::string>();
  summary.error_code = in.value("error_code", FailureCode::none);
  if (in.contains("known_image")) {
    summary.known_image = in.at("known_image").get<std::size_t>();
    summary.purpose = Purpose::spot_check;
  }
  summary.source = in.value("source", "");
  summary.keeps_newest = in.value("keep", "") == kNewest;
  summary.superseded_by = JobId(in.value("superseded_by", ""));
  summary.name = in.value("name", "");
  summary.image_sha256 = in.value("image_sha256", "");
  summary.is_durable = in.value("durability", "") != "none";
  summary.keeps_outputs = in.value("outputs", "") == "keep";
  summary.keeps_checkpoints = in.value("checkpoints", "") == "keep";
  job.fused_deployment = in.value("fused", "");
  if (in.contains("best")) summary.best = dump(in.at("best"));
  job.next_event = in.at("next_event").get<std::uint64_t>();
  job.answer = in.at("answer").get<std::string>();
  // See decode_job_at_start.
  for (const json& event : in.value("timeline", json::array())) {
    job.timeline.push_back(timeline_event(event));
  }
  for (const json& asker : in.at("askers")) {
    job.askers.push_back(
        {asker.at(0).get<std::string>(), from_hex(asker.at(1).get<std::string>())});
  }
  return job;
}

}  // namespace

// By the order of the names: see decode_job_at_start.
Blob encode_job(const JobRecord& job) {
  const JobSummary& summary = job.summary;
  JsonText out;
  out.open('{').key("accepted").add(summary.accepted_unix_ms);
  out.key("answer").add(summary.outbox_number == 0 ? std::string_view(job.answer)
                                                   : std::string_view());
  out.key("askers").open('[');
  for (const auto& asker : job.askers) {
    out.open('[').add(asker.response_topic).add(to_hex(asker.correlation)).close(']');
  }
  out.close(']');
  if (!summary.best.empty()) out.key("best").raw(summary.best);
  if (summary.keeps_checkpoints) out.key("checkpoints").add("keep");
  if (!summary.is_durable) out.key("durability").add("none");
  out.key("ended").add(summary.ended);
  out.key("error").add(summary.error);
  if (!summary.error.empty()) out.key("error_code").add(enum_name(summary.error_code));
  out.key("finished").add(summary.finished_unix_ms);
  if (!job.fused_deployment.empty()) out.key("fused").add(job.fused_deployment);
  out.key("image").add(summary.image.hex());
  if (!summary.image_sha256.empty()) out.key("image_sha256").add(summary.image_sha256);
  out.key("job").add(summary.id.text);
  if (summary.keeps_newest) out.key("keep").add(kNewest);
  if (summary.known_image) out.key("known_image").add(*summary.known_image);
  out.key("latency").add(summary.latency_ms);
  if (!summary.makers.empty()) {
    out.key("makers").open('[');
    for (const WorkerId& worker : summary.makers) out.add(worker.text);
    out.close(']');
  }
  out.key("model").add(summary.model.text);
  if (!summary.name.empty()) out.key("name").add(summary.name);
  out.key("next_event").add(job.next_event);
  if (summary.outbox_number != 0) out.key("outbox").add(summary.outbox_number);
  if (summary.keeps_outputs) out.key("outputs").add("keep");
  out.key("partitions").add(summary.partitions);
  out.key("plan").add(summary.plan.text);
  out.key("recoveries").add(summary.recoveries);
  if (!summary.revision.empty()) out.key("revision").add(summary.revision);
  out.key("sequence").add(summary.sequence);
  if (!summary.source.empty()) out.key("source").add(summary.source);
  out.key("state").add(state_in_record(job));
  // The record of a result is written together with the last checkpoint.
  const bool has_result = summary.state == JobState::closing && summary.error.empty();
  out.key("stored").add(has_result ? summary.partitions : summary.stored);
  if (!summary.superseded_by.empty()) out.key("superseded_by").add(summary.superseded_by.text);
  out.key("timeline").open('[');
  for (const auto& event : job.timeline) add_event(out, event);
  out.close(']');
  out.key("votes").add(summary.votes);
  out.close('}');
  return Blob::of(out.take());
}

namespace {

Result<JobRecord> decode_parts(const Blob& record, const json::parser_callback_t& keep) {
  try {
    return job_from_json(json::parse(record.text(), keep));
  } catch (const json::exception& error) {
    return Error{ErrorKind::corrupt, fmt::format("a job's record is damaged: {}", error.what())};
  }
}

// Leaves out the timeline of a job whose state, which stands before it, says that it is finished.
class WithoutOldTimelines {
 public:
  // Depth 1 is the record itself; there are no keys below.
  bool operator()(int depth, json::parse_event_t event, const json& parsed) {
    if (event == json::parse_event_t::key) {
      is_state_ = parsed == "state";
      is_leaving_out_ = is_finished_ && parsed == "timeline";
    } else if (is_state_ && depth == 1 && event == json::parse_event_t::value) {
      is_finished_ = parsed == "done" || parsed == "failed" || parsed == "superseded";
    }
    return !is_leaving_out_;
  }

 private:
  bool is_state_ = false;
  bool is_finished_ = false;
  bool is_leaving_out_ = false;
};

}  // namespace

Result<JobRecord> decode_job(const Result<Blob>& record) {
  return record.ok() ? decode_parts(*record, nullptr) : Result<JobRecord>(record.error());
}

Result<JobRecord> decode_job_at_start(const Blob& record) {
  return decode_parts(record, WithoutOldTimelines());
}

}  // namespace hyps::hub

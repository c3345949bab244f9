#include "services/hub/storage/format_1.hpp"

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>

#include "common/base/json.hpp"
#include "common/base/json_text.hpp"
#include "common/base/text.hpp"
#include "common/cluster/protocol/frame_archive.hpp"
#include "services/hub/storage/job_json.hpp"
#include "services/hub/storage/records.hpp"

namespace hyps::hub::format_1 {

namespace {

using protocol::frame::FrameReader;

// The fields of a frame, in the layout of protocol 1, which must never change.
struct StoredFrame {
  explicit StoredFrame(const Blob& frame) : reader(frame, 0) {
    constexpr std::size_t kMagicBytes = 4;
    reader.take(kMagicBytes);
    const auto checksum = reader.integer<std::uint64_t>();
    if (checksum != checksum_of(frame.bytes().last(reader.remaining())))
      throw protocol::frame::Malformed("its checksum is wrong");
    reader.take(2);  // The version and the type.
  }
  std::string text() { return std::string(reader.take(reader.length()).text()); }
  std::uint32_t u32() { return reader.integer<std::uint32_t>(); }
  std::uint64_t u64() { return reader.integer<std::uint64_t>(); }

  std::vector<protocol::FileRef> files() {
    std::vector<protocol::FileRef> files;
    for (auto left = u32(); left > 0; --left) files.push_back({text(), u64(), {u64(), u64()}});
    return files;
  }

  // It is the only model of a Snapshot.
  OldModel model() {
    constexpr std::size_t kVersionAndCounts = 16;
    reader.take(kVersionAndCounts);
    OldModel old;
    protocol::ModelRecord& model = old.record;
    model.name = ModelName(text());
    model.files = files();
    old.settings.plan_json = text();
    old.settings.replication = text();
    old.settings.objective = text();
    model.state = enum_named<protocol::ModelState>(text());
    model.problem = text();
    model.plan = PlanId(text());
    model.plan_json = text();
    for (auto left = u32(); left > 0; --left)
      model.bundles.push_back({PartitionName(text()), files()});
    for (auto left = u32(); left > 0; --left)
      model.routes.push_back({PartitionName(text()), WorkerId(text()), u64()});
    return old;
  }

  // It is a Hello.
  protocol::WorkerInfo worker() {
    return {WorkerId(text()), u64(),  u64(), u32(), reader.integer<std::uint8_t>() != 0,
            text(),           text(), u32()};
  }

  FrameReader reader;
};

Result<OldModel> model_from_json(const Blob& record) {
  HYPS_TRY(auto model, decode_model(record));
  nlohmann::json json = parse_json(record.text());
  const auto text = [&](const char* key) {
    return json[key].is_string() ? json[key].get<std::string>() : "";
  };
  return OldModel{std::move(model),
                  {json.contains("options") ? dump(json["options"]) : "", text("wanted_plan_json"),
                   text("wanted_replication"), text("wanted_objective")},
                  json.contains("spec")};
}

// A record is a frame, unless that could not express it.
template <typename Record>
Result<Record> read(const Blob& record, Record (StoredFrame::*from_frame)(),
                    Result<Record> (*from_json)(const Blob&)) {
  if (record.text().starts_with('{')) return from_json(record);
  try {
    return (StoredFrame(record).*from_frame)();
  } catch (const protocol::frame::Malformed& problem) {
    return Error{ErrorKind::corrupt, problem.what()};
  }
}

// The records state the following facts only in sentences.

protocol::ModelWait wait_of(const protocol::ModelRecord& model) {
  using enum protocol::ModelWait;
  if (model.state != protocol::ModelState::waiting || model.problem.empty()) return nothing;
  if (!model.plan.empty()) return model.problem == "waits for workers" ? workers : larger_workers;
  if (model.problem.ends_with("waits for a manager to plan it")) return plan;
  return model.problem.starts_with("it fits nowhere: ") ? larger_workers : workers;
}

FailureCode code_of(const JobSummary& job) {
  using enum FailureCode;
  // The text quotes a worker's, so the hub's own phrases come first.
  static constexpr auto kPhrases = std::to_array<std::pair<std::string_view, FailureCode>>({
      {"the model cannot be run", model_failed},
      {" did not succeed in ", task_failed},
      {"workers were lost", workers_crashed},
      {"the stored input is ", storage_failed},
      {"the model is gone", unknown_model},
      {"the result cannot be sent", result_too_large},
      {"this job caused an internal error", internal_error},
      {"the result is not a JSON object", internal_error},
      {"failed for an unknown reason", internal_error},
      {" MB to be decoded", input_too_large},
      {"NaN or infinite", not_finite},
  });
  if (job.state == JobState::superseded) return superseded;
  if (job.state != JobState::failed) return none;
  for (const auto& [phrase, code] : kPhrases) {
    if (job.error.find(phrase) != std::string::npos) return code;
  }
  return job.error == "cancelled" ? cancelled : bad_input;
}

EventFacts facts_of(const TimelineEvent& event) {
  constexpr std::string_view kTakenFrom = "taken from ";
  const std::string& text = event.detail;
  EventFacts facts;
  if (event.event == EventKind::started && text.starts_with(kTakenFrom))
    facts.taken_from = text.substr(kTakenFrom.size(), text.find(',') - kTakenFrom.size());
  if (event.event != EventKind::vote) return facts;
  for (const std::string& clause : split(text, ';')) {
    std::string names = clause.substr(0, clause.rfind(' '));
    std::erase(names, ' ');
    (clause.ends_with(" agree") ? facts.agree : facts.differ) = split(names, ',');
  }
  return facts;
}

}  // namespace

Result<OldModel> read_model(const Blob& record) {
  HYPS_TRY(OldModel old, read(record, &StoredFrame::model, model_from_json));
  if (!old.is_converted) old.record.waits_for = wait_of(old.record);
  return old;
}

Result<Blob> convert_plan(const Blob& record) {
  constexpr std::string_view kPlanMark = "needs hyps 0.6.0\n";
  HYPS_TRY(OldModel old, read_model(record));
  if (old.is_converted) return record;
  protocol::ModelRecord& plan = old.record;
  if (plan.plan_json.starts_with(kPlanMark)) plan.plan_json.erase(0, kPlanMark.size());
  HYPS_TRY(plan.spec, protocol::convert_spec({}, old.settings));
  return encode_model(plan);
}

Result<Blob> convert_worker(const Blob& record) {
  HYPS_TRY(const auto worker, read(record, &StoredFrame::worker, decode_worker));
  return encode_worker(worker);
}

Result<Blob> convert_job(const Blob& record) {
  HYPS_TRY(JobRecord job, decode_job(record));
  bool has_changed = false;
  for (TimelineEvent& event : job.timeline) {
    if (event.facts != EventFacts()) continue;
    event.facts = facts_of(event);
    has_changed = has_changed || event.facts != EventFacts();
  }
  JobSummary& summary = job.summary;
  if (summary.error_code == FailureCode::none && code_of(summary) != FailureCode::none) {
    summary.error_code = code_of(summary);
    if (auto outcome = parse_json_or_discard(job.answer); outcome.is_object()) {
      protocol::add_failure(outcome, {summary.error_code, summary.error});
      job.answer = dump(outcome);
    }
    has_changed = true;
  }
  return has_changed ? encode_job(job) : record;
}

}  // namespace hyps::hub::format_1

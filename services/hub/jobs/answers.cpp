#include "services/hub/jobs/answers.hpp"

#include <nlohmann/json.hpp>

#include "common/base/json.hpp"
#include "common/cnn/limits.hpp"
#include "services/hub/storage/json_text.hpp"

namespace hyps::hub {

using nlohmann::json;

namespace {

// One class, or a few detections.
std::string best_of(const json& answer) {
  json best;
  for (const auto& [key, most] : {std::pair{"top", 1U}, std::pair{"detections", 3U}}) {
    const auto entries = answer.find(key);
    if (entries == answer.end() || !entries->is_array()) continue;
    best[key] = *entries;
    while (best[key].size() > most) best[key].erase(best[key].size() - 1);
    for (json& entry : best[key]) {
      if (!entry.is_object()) continue;
      for (const char* large : {"mask", "keypoints"}) entry.erase(large);
    }
  }
  return best.is_null() ? "" : dump(best);
}

// Empty where the worker that made the answer has said something else.
cnn::Shape shape_in(const json& output) {
  cnn::Shape shape;
  for (const json& extent : output.value("shape", json())) {
    if (!extent.is_number_integer()) return {};
    shape.push_back(extent.get<std::int64_t>());
  }
  return cnn::shape_fault(shape, cnn::DType::f32).empty() ? shape : cnn::Shape();
}

}  // namespace

std::string failed_answer(const JobSummary& job, const char* state, const std::string& error) {
  json answer{{"job", job.id.text}, {"model", job.model.text}, {"state", state}, {"error", error}};
  if (!job.source.empty()) answer["source"] = job.source;
  if (!job.is_durable) answer["durability"] = "none";
  if (job.ended != 0) answer["sequence"] = job.ended;
  if (!job.superseded_by.empty()) answer["superseded_by"] = job.superseded_by.text;
  return dump(answer);
}

Status check_report(const Blob& report) {
  if (parse_json_or_discard(report.text()).is_object()) return {};
  return Error{ErrorKind::invalid, "the result is not a JSON object"};
}

void write_answer(Job& job, const Blob& report) {
  json answer = parse_json_or_discard(report.text());
  answer["job"] = job.summary.id.text;
  answer["model"] = job.summary.model.text;
  answer["state"] = "done";
  if (!job.summary.source.empty()) answer["source"] = job.summary.source;
  if (!job.summary.is_durable) answer["durability"] = "none";
  answer["latency_ms"] = job.summary.latency_ms;
  answer["recoveries"] = job.summary.recoveries;
  answer["sequence"] = job.summary.ended;
  answer["votes"] = job.summary.votes;
  job.answer = dump(answer);
  job.summary.best = best_of(answer);
}

void set_latency(Job& job, std::int64_t ms) {
  // Editing the text is much cheaper than parsing it. Inside a string, the quotes would be escaped.
  const auto field = [](std::int64_t value) { return "\"latency_ms\":" + std::to_string(value); };
  const std::string old_field = field(std::exchange(job.summary.latency_ms, ms));
  const std::size_t at = job.answer.find(old_field);
  if (at != std::string::npos) job.answer.replace(at, old_field.size(), field(ms));
}

std::optional<Output> output_in(const std::string& answer, const std::string& tensor) {
  const json parsed = parse_json_or_discard(answer);
  const auto outputs = parsed.is_object() ? parsed.find("outputs") : parsed.end();
  if (outputs == parsed.end() || !outputs->is_array()) return std::nullopt;
  for (const json& output : *outputs) {
    if (output.is_object() && output.value("name", json()) == tensor) {
      const json digest = output.value("digest", json());
      if (!digest.is_string()) return std::nullopt;
      return Output{digest.get<std::string>(), {tensor, cnn::DType::f32, shape_in(output)}};
    }
  }
  return std::nullopt;
}

}  // namespace hyps::hub

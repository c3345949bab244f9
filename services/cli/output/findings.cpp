#include "services/cli/output/findings.hpp"

#include <fmt/format.h>

#include <map>
#include <utility>

#include "common/base/printable.hpp"

namespace hyps::cli {

namespace {

using nlohmann::json;

std::string name_of(const json& entry) {
  const std::string label = printable(entry.value("label", ""));
  return label.empty() ? fmt::format("class {}", entry.value("id", -1)) : label;
}

std::string score_of(const json& entry) {
  const auto& score = entry.at(entry.contains("area") ? "area" : "score");
  return score.is_number() ? fmt::format("{:.4f}", score.get<double>()) : "nan";
}

std::string box_of(const json& entry) {
  const auto box = entry.value("box", std::vector<double>());
  if (box.size() != 4) return "";
  return fmt::format("{:.0f},{:.0f} {:.0f},{:.0f}", box[0], box[1], box[2], box[3]);
}

std::string then_of(const json& entry) {
  std::string line;
  const json results = entry.value("then", json::object());
  for (const auto& [model, result] : results.items()) {
    line += fmt::format("{}{}: {}", line.empty() ? "" : "; ", printable(model),
                        in_one_line(findings_of(result, 0)));
  }
  return line;
}

}  // namespace

std::vector<Finding> findings_of(const json& answer, int top) {
  if (answer.contains("text")) {
    return {{fmt::format("\"{}\"", printable(answer.value("text", ""))), score_of(answer), ""}};
  }
  if (answer.contains("embedding")) {
    return {{fmt::format("embedding of {} values", answer["embedding"].size()), "", ""}};
  }
  const std::string key = answer.contains("detections") ? "detections"
                          : answer.contains("segments") ? "segments"
                                                        : "top";
  const bool detects = key != "top";
  const int most = top > 0 ? top : detects ? 10 : 1;
  std::vector<Finding> findings;
  for (const auto& entry : answer.value(key, json::array())) {
    if (std::cmp_equal(findings.size(), most)) break;
    findings.push_back({name_of(entry), score_of(entry), box_of(entry), then_of(entry)});
  }
  if (!findings.empty()) return findings;
  if (detects) return {{"nothing found", "", ""}};
  const auto outputs = answer.value("outputs", json::array());
  return {{outputs.size() == 1 ? "1 output" : fmt::format("{} outputs", outputs.size()), "", ""}};
}

std::string in_one_line(const std::vector<Finding>& findings) {
  std::string line;
  for (const Finding& finding : findings) {
    line += (line.empty() ? "" : ", ") + finding.what;
    if (!finding.score.empty()) line += " " + finding.score;
    if (!finding.then.empty()) line += " (" + finding.then + ")";
  }
  return line;
}

std::string omitted_crops_notice(const json& answers) {
  std::map<std::string, std::int64_t> omitted;
  for (const json& answer : answers) {
    const json crops = answer.value("crops", json::object());
    for (const auto& [model, figures] : crops.items()) {
      omitted[model] += figures.value("omitted", 0);
    }
  }
  std::string notice;
  for (const auto& [model, count] : omitted) {
    if (count <= 0) continue;
    notice += fmt::format(
        "{} did not see {} object{}, because it reached the limit on crops per image; run or "
        "deploy the first model with a higher --max-crops\n",
        printable(model), count, count == 1 ? "" : "s");
  }
  return notice;
}

}  // namespace hyps::cli

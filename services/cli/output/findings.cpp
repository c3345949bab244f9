#include "services/cli/output/findings.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

#include "common/base/printable.hpp"

namespace hyps::cli {

namespace {

using Kind = ImageResult::Kind;

std::string then_of(const Detection& found) {
  std::string line;
  for (const auto& [model, result] : found.then) {
    line += fmt::format("{}{}: {}", line.empty() ? "" : "; ", printable(model),
                        in_one_line(findings_of(result, 0)));
  }
  return line;
}

}  // namespace

std::string name_of(const Detection& found) {
  return found.label.empty() ? fmt::format("class {}", found.id) : printable(found.label);
}

bool lacks_objects(const ImageResult& result) {
  return result.possibly_cut || std::ranges::any_of(result.detections, [](const Detection& found) {
           return std::ranges::any_of(found.then,
                                      [](const auto& one) { return lacks_objects(one.second); });
         });
}

std::string probability_of(const Detection& found) {
  return found.probability ? fmt::format("{:.4f}", *found.probability) : "";
}

std::vector<Finding> findings_of(const ImageResult& result, int top) {
  if (result.is(Kind::text)) {
    return {{'"' + printable(result.text) + '"', fmt::format("{:.4f}", result.text_score), ""}};
  }
  if (result.is(Kind::embedding)) {
    return {{fmt::format("embedding of {} values", result.embedding.size()), "", ""}};
  }
  const bool detects = result.is(Kind::boxes) || result.is(Kind::segments);
  const int most = top > 0 ? top : detects ? 10 : 1;
  std::vector<Finding> findings;
  for (const Detection& found : result.detections) {
    if (std::cmp_equal(findings.size(), most)) break;
    const auto& [x1, y1, x2, y2] = found.box;
    findings.push_back(
        {name_of(found), fmt::format("{:.4f}", found.score),
         result.is(Kind::boxes) ? fmt::format("{:.0f},{:.0f} {:.0f},{:.0f}", x1, y1, x2, y2) : "",
         then_of(found), probability_of(found)});
  }
  if (!findings.empty()) return findings;
  if (detects) return {{"nothing found", "", ""}};
  const std::size_t outputs = result.outputs ? result.outputs->size() : 0;
  return {{outputs == 1 ? "1 output" : fmt::format("{} outputs", outputs), "", ""}};
}

std::vector<Finding> findings_in(const Result<ImageResult>& result, int top) {
  if (result) return findings_of(*result, top);
  return {{result.error().message, "", ""}};
}

std::string in_one_line(const std::vector<Finding>& findings) {
  std::string line;
  for (const Finding& finding : findings) {
    line += (line.empty() ? "" : ", ") + finding.what;
    const std::string& number = finding.probability.empty() ? finding.score : finding.probability;
    if (!number.empty()) line += " " + number;
    if (!finding.then.empty()) line += " (" + finding.then + ")";
  }
  return line;
}

std::string limits_notice(const std::vector<ImageResult>& results) {
  std::map<std::string, std::size_t> omitted;
  for (const ImageResult& result : results) {
    for (const auto& [model, counts] : result.crops) omitted[model] += counts.omitted;
  }
  std::string notice;
  for (const auto& [model, count] : omitted) {
    if (count == 0) continue;
    notice += fmt::format(
        "{} did not see {} object{}, because it reached the limit on crops per image; run or "
        "deploy the first model with a higher --max-crops\n",
        printable(model), count, count == 1 ? "" : "s");
  }
  if (std::ranges::any_of(results, lacks_objects)) {
    notice += fmt::format(
        "some objects may be missing, because a limit has cut their list; a model's "
        "max_detections can be up to {}\n",
        kMaxDetections);
  }
  return notice;
}

}  // namespace hyps::cli

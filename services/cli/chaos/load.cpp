#include "services/cli/chaos/load.hpp"

#include <algorithm>
#include <cmath>
#include <tuple>

#include "common/api/replies/replies.hpp"
#include "common/cluster/voting/audit.hpp"
#include "common/vision/answer/agreement.hpp"
#include "common/vision/types/codec.hpp"

namespace hyps::cli {

namespace {

// Processors can differ in the last digit of a rounded coordinate or score.
bool are_near(const nlohmann::json& a, const nlohmann::json& b) {
  const nlohmann::json leaves_a = a.flatten();
  const nlohmann::json leaves_b = b.flatten();
  return leaves_a.size() == leaves_b.size() &&
         std::ranges::all_of(
             leaves_a.get_ref<const nlohmann::json::object_t&>(), [&](const auto& leaf) {
               const auto& [path, value] = leaf;
               const auto other = leaves_b.find(path);
               if (other == leaves_b.end()) return false;
               if (!value.is_number() || !other->is_number()) return value == *other;
               const bool is_score =
                   path.ends_with("/score") || path.find("/embedding/") != path.npos;
               return std::abs(value.template get<double>() - other->template get<double>()) <=
                      (is_score ? 0.002 : 0.15);
             });
}

// Leaves out the keys that differ from job to job.
nlohmann::json findings_json(const ImageResult& result) {
  ImageResult found;
  std::tie(found.kind, found.detections, found.embedding, found.text) =
      std::tie(result.kind, result.detections, result.embedding, result.text);
  return parse_json(to_json_text(found));
}

bool is_from_accelerator(const nlohmann::json& result) {
  const auto raw = reply::read<reply::RawResult>(result);
  return raw && !raw->accelerators.empty();
}

}  // namespace

bool same_answer(const nlohmann::json& a, const nlohmann::json& b) {
  const auto first = read_result(a);
  const auto second = read_result(b);
  if (!first || !second) return false;
  if (is_from_accelerator(a) || is_from_accelerator(b))
    return answer::compare_builds(*first, *second).difference.empty();
  // A result of windows or crops has no digests.
  if (!first->outputs || first->outputs->empty() || first->outputs == second->outputs)
    return are_near(findings_json(*first), findings_json(*second));
  const Blob made = Blob::of(a.dump());
  return voting::likeness_of_answers(made, Blob::of(b.dump())) == voting::Likeness::near;
}

Question ChaosLoad::next(const std::string& job, double ms) {
  const std::size_t payload = counts_.asked++ % payloads_.size();
  open_[job] = {payload, ms};
  return {job, payloads_[payload]};
}

std::vector<Question> ChaosLoad::open() const {
  std::vector<Question> questions;
  for (const auto& [job, asked] : open_) questions.push_back({job, payloads_[asked.payload]});
  return questions;
}

std::optional<Question> ChaosLoad::next_once(double ms) {
  constexpr int kMaxWaiting = 4;
  const auto waits = [&](const auto& entry) { return entry.second.ms > latest_.asked_ms; };
  if (std::ranges::count_if(open_once_, waits) >= kMaxWaiting) return std::nullopt;
  const std::string name = "once-" + std::to_string(counts_once_.asked);
  const std::size_t payload = counts_once_.asked++ % payloads_.size();
  open_once_[name] = {payload, ms};
  return Question{name, payloads_[payload]};
}

bool ChaosLoad::expects_answers(double now_ms) const {
  constexpr double kMinWaitMs = 5000;
  const double wait_ms = std::max(kMinWaitMs, 2 * (latest_.ms - latest_.asked_ms));
  return !open_.empty() || (!open_once_.empty() && now_ms < latest_.ms + wait_ms);
}

bool ChaosLoad::take_answer(const std::string& job, const nlohmann::json& answer, double ms) {
  if (const auto once = open_once_.extract(job)) {
    count(once.mapped(), answer, ms, counts_once_);
    return true;
  }
  const auto question = open_.extract(job);
  if (!question) return false;
  answers_.push_back({question.mapped().ms, ms});
  count(question.mapped(), answer, ms, counts_);
  const auto outcome = reply::read<reply::Outcome>(answer);
  if (outcome && outcome->is_done()) {
    accepted_.insert(job);
  } else if (first_error_.empty()) {
    first_error_ = outcome && !outcome->error.empty() ? outcome->error : answer.dump();
  }
  return true;
}

void ChaosLoad::count(const Asked& asked, const nlohmann::json& answer, double ms, Counts& counts) {
  latest_ = {asked.ms, ms};
  ++counts.answered;
  if (reply::state_in(answer) != protocol::JobState::done) {
    ++counts.failed;
  } else if (const auto [known, first] = learned_.emplace(asked.payload, answer);
             !first && !same_answer(known->second, answer)) {
    ++counts.wrong;
  }
}

void ChaosLoad::take_accepted(const std::string& job) {
  if (open_.contains(job)) accepted_.insert(job);
}

ChaosLoad::Counts ChaosLoad::counts() const {
  Counts counts = counts_;
  counts.accepted = accepted_.size();
  return counts;
}

double ChaosLoad::longest_pause(double begin_ms, double now_ms) const {
  double longest = 0;
  double last = begin_ms;
  for (const Answered& answer : answers_) {
    if (answer.ms < begin_ms) continue;
    longest = std::max(longest, answer.ms - last);
    last = answer.ms;
  }
  return std::max(longest, now_ms - last);
}

double ChaosLoad::first_answer_after(double ms) const {
  const auto first = std::find_if(answers_.begin(), answers_.end(),
                                  [&](const Answered& answer) { return answer.asked_ms >= ms; });
  return first == answers_.end() ? -1 : first->ms;
}

}  // namespace hyps::cli

#include "common/cluster/protocol/legacy_texts.hpp"

#include "common/base/text.hpp"
#include "common/cluster/protocol/board.hpp"

namespace hyps::protocol {

namespace {

bool has_phrase(std::string_view text, std::string_view phrase) {
  return text.find(phrase) != std::string_view::npos;
}

FailureCode code_of_refusal(std::string_view text) {
  using enum FailureCode;
  static constexpr auto kBeginnings = std::to_array<std::pair<std::string_view, FailureCode>>({
      {"the input is empty", bad_input},
      {"the input has ", input_too_large},
      {"no model is called ", unknown_model},
      {"the model cannot be run", model_failed},
      {"the queue is full", queue_full},
      {"disk full", disk_full},
      {"the control node ", not_leader},
      {"the input could not be stored", storage_failed},
      {"the stored result cannot be read", storage_failed},
      {"this job caused an internal error", internal_error},
  });
  for (const auto& [beginning, code] : kBeginnings) {
    if (text.starts_with(beginning)) return code;
  }
  return text.ends_with(" per second") ? rate_limited : bad_request;
}

// The text quotes a worker's, so the hub's own phrases come first.
FailureCode code_of_failure(std::string_view text) {
  using enum FailureCode;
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
  for (const auto& [phrase, code] : kPhrases) {
    if (has_phrase(text, phrase)) return code;
  }
  return text == "cancelled" ? cancelled : bad_input;
}

}  // namespace

FailureCode failure_code_in(JobState state, std::string_view text) {
  if (state == JobState::refused) return code_of_refusal(text);
  if (state == JobState::failed) return code_of_failure(text);
  return state == JobState::superseded ? FailureCode::superseded : FailureCode::none;
}

FailureCode failure_code_in(const TaskFailed& failed) {
  if (!failed.permanent) return FailureCode::task_failed;
  const FailureCode code = code_of_failure(failed.message);
  if (code == FailureCode::input_too_large) return FailureCode::no_memory;
  return code == FailureCode::not_finite ? code : FailureCode::bad_input;
}

std::vector<WorkerProblem> problems_in(const std::string& text) {
  using Code = ProblemCode;
  std::vector<WorkerProblem> problems;
  for (std::string clause : split(text, ';')) {
    clause.erase(0, clause.find_first_not_of(' '));
    for (const WorkerProblem& known : {kUnderVoltage, kThermalThrottling, kCorruptedOnPurpose}) {
      if (clause == known.message) problems.push_back(known);
    }
    // A partition's problem begins with "<plan>/<partition> ".
    const std::size_t slash = clause.find('/');
    const std::size_t space = clause.find(' ');
    if (space == std::string::npos || slash > space) continue;
    const std::string rest = clause.substr(space + 1);
    Code code = Code::cannot_hold;
    if (rest.starts_with("cannot be fetched")) code = Code::cannot_fetch;
    if (rest.starts_with("cannot be loaded")) code = Code::cannot_load;
    problems.push_back({code, rest, PlanId(clause.substr(0, slash)),
                        PartitionName(clause.substr(slash + 1, space - slash - 1))});
  }
  return problems;
}

ModelWait model_wait_in(std::string_view text) {
  if (text.empty()) return ModelWait::nothing;
  if (text == kWaitsForPlan) return ModelWait::plan;
  if (text == kWaitsForWorkers) return ModelWait::workers;
  return text.starts_with(kFitsNowhere) ? ModelWait::larger_workers : ModelWait::other;
}

EventFacts event_facts_in(EventKind kind, const std::string& text) {
  constexpr std::string_view kTakenFrom = "taken from ";
  EventFacts facts;
  if (kind == EventKind::started && text.starts_with(kTakenFrom))
    facts.taken_from = text.substr(kTakenFrom.size(), text.find(',') - kTakenFrom.size());
  if (kind != EventKind::vote) return facts;
  for (const std::string& clause : split(text, ';')) {
    std::string names = clause.substr(0, clause.rfind(' '));
    std::erase(names, ' ');
    (clause.ends_with(" agree") ? facts.agree : facts.differ) = split(names, ',');
  }
  return facts;
}

}  // namespace hyps::protocol

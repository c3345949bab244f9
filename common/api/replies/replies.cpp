#include "common/api/replies/replies.hpp"

#include "common/cluster/protocol/legacy_texts.hpp"

namespace hyps::reply {

void Worker::upgrade() {
  if (!problems.empty()) return;
  for (const protocol::WorkerProblem& one : protocol::problems_in(problem))
    problems.push_back({one.code, one.message, one.plan.text, one.partition.text});
}

bool Outcome::is_failure_of_image() const {
  return culprit == protocol::Culprit::input ||
         kind_of(error_code).is(protocol::FailureKind::kOfImage);
}

void Outcome::set_code(protocol::FailureCode code) {
  if (code == protocol::FailureCode::none) return;
  error_code = code;
  culprit = kind_of(code).culprit;
  retryable = kind_of(code).is(protocol::FailureKind::kRetryable);
}

void Outcome::upgrade() {
  if (!retryable) set_code(protocol::failure_code_in(state, error));
}

void JobEvent::upgrade() {
  if (!agree.empty() || !differ.empty() || !taken_from.empty()) return;
  protocol::EventFacts facts = protocol::event_facts_in(event, detail);
  agree = std::move(facts.agree);
  differ = std::move(facts.differ);
  taken_from = std::move(facts.taken_from);
}

}  // namespace hyps::reply

#include "common/api/replies/replies.hpp"

namespace hyps::reply {

bool Outcome::is_failure_of_image() const {
  return kind_of(error_code).is(protocol::FailureKind::kOfImage);
}

void Outcome::set_code(protocol::FailureCode code) {
  if (code == protocol::FailureCode::none) return;
  error_code = code;
  culprit = kind_of(code).culprit;
  retryable = kind_of(code).is(protocol::FailureKind::kRetryable);
}

}  // namespace hyps::reply

// The error for a network whose outputs have overflowed.
#pragma once

#include <string>

#include "common/base/result.hpp"

namespace hyps::answer {

// `what` ends in a verb, such as "the scores are".
inline Error not_finite(const std::string& what, const char* ending = "") {
  return {ErrorKind::invalid,
          what + " NaN or infinite" + ending + "; check the model's preprocessing",
          Error::Cause::not_finite};
}

}  // namespace hyps::answer

// The keys that `hyps infer` adds to an outcome when it prints or saves one.
#pragma once

#include <optional>
#include <string>

#include "common/api/replies/replies.hpp"

namespace hyps::cli {

struct ImageOutcome : reply::Outcome {
  std::string image{};
  std::optional<double> time_s{};  // Within its video.
  std::string key{};               // Of a saved row.
  HYPS_MORE_KEYS(Outcome, image, reply::kIfSet, time_s, key)
};

}  // namespace hyps::cli

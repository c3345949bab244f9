// The keys that a model's YAML file states.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "common/base/result.hpp"

namespace hyps::answer {

struct StatedKeys {
  std::set<std::string> names;
  std::vector<std::string> warnings;  // One for each repeated key, with the value that is used.
};

Result<StatedKeys> stated_keys(const std::string& yaml);

}  // namespace hyps::answer

// The keys that a model's YAML file states.
#pragma once

#include <set>
#include <string>

#include "common/base/result.hpp"

namespace hyps::answer {

struct StatedKeys {
  std::set<std::string> names;
  std::string kind;  // What the key `preprocessing` or `keras` names; empty without them.
};

// Errors: invalid, also for a repeated key and for keys in a second document.
Result<StatedKeys> stated_keys(const std::string& yaml);

}  // namespace hyps::answer

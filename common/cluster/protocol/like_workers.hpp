// In int8, a difference in the last bit of a float becomes a whole level, which no tolerance
// covers. Only workers with equal numerics fingerprints can therefore vote on such a model.
#pragma once

#include <string>

#include "common/cluster/protocol/model_spec.hpp"

namespace hyps::protocol {

// spec_named(name) returns the settings of a second model, or null. The hub allows no cycles.
template <typename SpecNamed>
// NOLINTNEXTLINE(misc-no-recursion)
bool needs_like_workers(const ModelSpec& spec, const SpecNamed& spec_named) {
  if (spec.fast) return true;
  for (const std::string& then : spec.then) {
    const ModelSpec* second = spec_named(then.substr(0, then.find(':')));
    if (second != nullptr && needs_like_workers(*second, spec_named)) return true;
  }
  return false;
}

}  // namespace hyps::protocol

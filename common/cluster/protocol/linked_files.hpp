// The files of a model with windows or second models (services/manager/README.md).
#pragma once

#include <string>

namespace hyps::protocol {

// The model's options as JSON. They are among its files so that they pass to the models that use
// it.
inline constexpr const char* kRegionsFile = "regions.json";

// A model that was deployed with --weights half has this file.
inline constexpr const char* kHalfWeightsFile = "half-weights";

// A model that was deployed with --fast has this file (common/plan/bundle/README.md).
inline constexpr const char* kFastFile = "fast.json";

// The hub adds the files of each second model under this prefix.
inline std::string linked_prefix(std::size_t index) {
  return "then" + std::to_string(index + 1) + ".";
}
inline bool is_linked(const std::string& file) {
  return file.size() > 6 && file.starts_with("then") && file[4] > '0' && file[4] <= '9' &&
         file[5] == '.';
}

}  // namespace hyps::protocol

// The files of a model with windows or second models (services/manager/README.md).
#pragma once

#include <string>

namespace hyps::protocol {

// The model's options as JSON. They are among its files so that they pass to the models that use
// it.
inline constexpr const char* kRegionsFile = "regions.json";

// The hub adds the files of each second model under this prefix.
inline std::string linked_prefix(std::size_t index) {
  return "then" + std::to_string(index + 1) + ".";
}

}  // namespace hyps::protocol

#pragma once

#include <nlohmann/json.hpp>
#include <string>

#include "common/base/json.hpp"
#include "common/base/json_text.hpp"

namespace hyps {

using Json = nlohmann::json;
using Texts = std::vector<std::string>;

// Returns "" unless the key holds a string.
inline std::string text_in(const Json& json, const char* key) {
  return json.contains(key) && json[key].is_string() ? json[key].get<std::string>() : "";
}

}  // namespace hyps

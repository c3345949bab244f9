#pragma once

#include <nlohmann/json.hpp>
#include <string>

#include "common/base/json.hpp"

namespace hyps::gateway {

using Json = nlohmann::json;

// Returns "" unless the key holds a string.
inline std::string text_in(const Json& json, const char* key) {
  return json.contains(key) && json[key].is_string() ? json[key].get<std::string>() : "";
}

// Replaces bytes that are not UTF-8, instead of throwing.
inline std::string to_text(const Json& json) {
  return json.dump(-1, ' ', false, Json::error_handler_t::replace);
}

}  // namespace hyps::gateway

// An object of the hub's JSON, for people.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

namespace hyps::cli {

// "key: value" lines; nested objects are left to -o json.
std::string plain_text(const nlohmann::json& object);

}  // namespace hyps::cli

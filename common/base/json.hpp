// Reading JSON, compiled once: nlohmann's parser costs each file that calls it seconds and memory.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string_view>

namespace hyps {

// Both have the limits of json_reader.hpp. This one throws nlohmann::json::exception.
nlohmann::json parse_json(std::string_view text);
// Of what is no JSON a value that is_discarded().
nlohmann::json parse_json_or_discard(std::string_view text);

}  // namespace hyps

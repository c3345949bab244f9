// Camera events as a table.
#pragma once

#include <nlohmann/json.hpp>
#include <string>
#include <vector>

namespace hyps::cli {

// An event has either a `camera` and the time of its capture, or a time within a video.
std::string event_table(const std::vector<nlohmann::json>& events);

}  // namespace hyps::cli

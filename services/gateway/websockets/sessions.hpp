// Gives a starting Mosquitto its plugin, and the subscribers' sessions (README.md, "Sessions").
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "common/base/result.hpp"

namespace hyps::gateway {

// Returns the settings to add to the broker's `lines`. They name a database in this process's
// memory and files in `folder`, which survive exec(). Errors: invalid (a line rules out the
// plugin).
Result<std::string> session_settings(const std::vector<std::string>& lines,
                                     const std::filesystem::path& plugin,
                                     const std::filesystem::path& folder,
                                     const std::string& access_folder);

}  // namespace hyps::gateway

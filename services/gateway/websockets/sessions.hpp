// Gives a starting Mosquitto its plugin, and the sessions of the hub and of the subscribers, so
// that it keeps their messages before they have connected (README.md, "Sessions").
#pragma once

#include <filesystem>
#include <string>
#include <vector>

namespace hyps::gateway {

// The path of the broker's plugin, or an empty one if it is not installed.
std::filesystem::path find_broker_plugin();

// Returns the settings to add to the broker's `lines`, or none if those do not suit such sessions.
// They name a database in this process's memory and a file in `folder`, which survive exec().
std::string session_settings(const std::vector<std::string>& lines,
                             const std::filesystem::path& plugin,
                             const std::filesystem::path& folder);

}  // namespace hyps::gateway

// Gives a starting Mosquitto its plugin, and the sessions of the hub and of the subscribers, so
// that it keeps their messages before they have connected (README.md, "Sessions").
#pragma once

#include <filesystem>
#include <string>
#include <vector>

namespace hyps::gateway {

// Returns the settings to add to the broker's `lines`. They name a database in this process's
// memory and a file in `folder`, which survive exec(). If `lines` do not suit such sessions, only a
// closed broker gets the plugin. The plugin's path is empty if it is not installed.
std::string session_settings(const std::vector<std::string>& lines,
                             const std::filesystem::path& plugin,
                             const std::filesystem::path& folder, const std::string& access_folder);

}  // namespace hyps::gateway

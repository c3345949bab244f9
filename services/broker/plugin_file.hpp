// Where the broker's plugin is installed.
#pragma once

#include <unistd.h>

#include <filesystem>

namespace hyps::broker {

inline constexpr const char* kPluginFile = "hyps-broker.so";
// In Mosquitto's settings, it follows the plugin, and names the authority's folder.
inline constexpr const char* kAccessSetting = "plugin_opt_hyps_access";

// The path is empty if the plugin is neither beside this program nor in ../lib/hyps.
inline std::filesystem::path find_plugin() {
  std::error_code ignored;
  const auto programs = std::filesystem::read_symlink("/proc/self/exe", ignored).parent_path();
  for (const auto& folder : {programs, programs.parent_path() / "lib/hyps"}) {
    if (::access((folder / kPluginFile).c_str(), R_OK) == 0) return folder / kPluginFile;
  }
  return {};
}

}  // namespace hyps::broker

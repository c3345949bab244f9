// Finds the folder for files that hyps can download or compute again.
#pragma once

#include <filesystem>
#include <optional>
#include <string>

namespace hyps {

// Returns the folder `hyps` in $XDG_CACHE_HOME or ~/.cache, or nothing for a user without a home.
std::optional<std::filesystem::path> user_cache_folder();

// Returns the subfolder `name` of that folder, or else of `hyps` in the temporary folder.
std::filesystem::path cache_folder(const std::string& name);

}  // namespace hyps

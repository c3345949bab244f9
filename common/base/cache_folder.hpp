// Finds the folders for files that hyps can download or compute again.
#pragma once

#include <filesystem>
#include <optional>
#include <string>

namespace hyps {

// Returns the folder `hyps` in $XDG_CACHE_HOME or ~/.cache, or nothing for a user without a home.
std::optional<std::filesystem::path> user_cache_folder();

// Returns the subfolder `name` of that folder, or else of `hyps` in the temporary folder.
std::filesystem::path cache_folder(const std::string& name);

// Returns the first writable folder among $TMPDIR, /var/tmp, $XDG_CACHE_HOME and /tmp, which comes
// last because it may be in memory.
std::filesystem::path scratch_root();

}  // namespace hyps

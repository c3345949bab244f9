// Folders for images, results, weights and secrets.
#pragma once

#include <filesystem>
#include <system_error>

namespace hyps {

// Creates the folder if it is missing, and keeps other users out of it, whatever the umask and the
// modes of its files are. Returns the error of creating it. A folder stays open if it is shared
// like /tmp, belongs to another user, or is on a file system without modes.
std::error_code create_private_folder(const std::filesystem::path& folder);

// The same without creating it. Returns false if it stays open.
bool make_private(const std::filesystem::path& folder);

}  // namespace hyps

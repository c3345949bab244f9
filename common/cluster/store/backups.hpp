// Tells a backup from a store that has been in use. RocksDB creates the file LOCK when it opens a
// store, and leaves it out of a backup.
#pragma once

#include <filesystem>

namespace hyps::store {

inline bool is_unused_backup(const std::filesystem::path& folder) {
  std::error_code ignored;
  return std::filesystem::exists(folder / "CURRENT", ignored) &&
         !std::filesystem::exists(folder / "LOCK", ignored);
}

// For a backup that was opened to complete it. REQUIRES: it is closed.
inline void mark_as_unused_backup(const std::filesystem::path& folder) {
  std::error_code ignored;
  std::filesystem::remove(folder / "LOCK", ignored);
}

}  // namespace hyps::store

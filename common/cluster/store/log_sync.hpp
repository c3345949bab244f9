// Syncs RocksDB's write-ahead logs without its help (README.md, "Decisions"). It is thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <filesystem>
#include <mutex>

#include "common/base/result.hpp"

namespace hyps::store {

// Both succeed if the path does not exist. Errors: io.
Status sync_file(const std::filesystem::path& file);
Status sync_folder(const std::filesystem::path& folder);

class LogSync {
 public:
  explicit LogSync(std::filesystem::path folder) : folder_(std::move(folder)) {}

  // The kernel may drop the pages of a failed sync, so every later one fails until reset().
  Status sync();
  [[nodiscard]] std::int64_t bytes() const;  // Of all logs.
  [[nodiscard]] bool has_failed() const { return has_failed_; }
  // Call this after the store has been reopened, which saves the logs' contents in tables.
  void reset() { has_failed_ = false; }

 private:
  Status sync_logs();

  const std::filesystem::path folder_;
  std::atomic<bool> has_failed_{false};
  std::mutex mutex_;
  std::uint64_t newest_ = 0;  // The number of the newest log at the last sync.
};

}  // namespace hyps::store

// Holds young checkpoints in a RocksDB that is never synced (README.md, "Tiers").
#pragma once

#include <atomic>
#include <mutex>
#include <set>

#include "common/cluster/store/store.hpp"

namespace hyps::store {

// It is thread-safe. The database is created for the first checkpoint.
class RecentCheckpoints {
 public:
  // Discards a database that cannot be opened.
  RecentCheckpoints(std::filesystem::path folder, Encryption encryption);

  Status put(std::uint64_t id, const Blob& value, compression::Pieces pieces);
  [[nodiscard]] Result<Blob> get(std::uint64_t id) const;
  void erase(std::uint64_t id);
  [[nodiscard]] std::set<std::uint64_t> ids() const;
  // Replaces the log, and deletes the files of erased values, before the kernel writes them back.
  void rotate();
  [[nodiscard]] std::int64_t file_bytes() const;

 private:
  [[nodiscard]] std::shared_ptr<Store> current() const;
  Status open();
  void discard();

  const std::filesystem::path folder_;
  Encryption encryption_;
  mutable std::mutex mutex_;  // Guards store_ and unerased_.
  std::shared_ptr<Store> store_;
  std::vector<std::uint64_t> unerased_;  // Erasing these has failed, as on a full disk.
  std::atomic<bool> has_changed_ = false;
};

}  // namespace hyps::store

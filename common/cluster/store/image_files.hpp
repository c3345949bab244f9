// Holds each large image in a file of its own, so that it is written once (README.md, "Tiers").
#pragma once

#include <rocksdb/env.h>

#include <atomic>
#include <filesystem>
#include <map>
#include <mutex>
#include <set>

#include "common/base/blob.hpp"
#include "common/base/digest.hpp"
#include "common/base/result.hpp"

namespace hyps::store {

inline constexpr const char* kImagesFolder = "images";
inline constexpr const char* kImageExtension = ".image";

// It is thread-safe, but only one thread at a time may call put(), with rising IDs.
class ImageFiles {
 public:
  ImageFiles(const std::filesystem::path& store_folder, std::shared_ptr<rocksdb::Env> env)
      : folder_(store_folder / kImagesFolder), env_(std::move(env)) {}

  Status put(std::uint64_t id, const Blob& image);
  // Errors: corrupt (the file is missing, or has another digest); io.
  [[nodiscard]] Result<Blob> get(std::uint64_t id, const Digest& digest) const;
  [[nodiscard]] Result<std::set<std::uint64_t>> ids() const;

  // The next sync() includes this file.
  void mark_unsynced(std::uint64_t id);
  // Returns the highest ID that it has synced, or 0. The kernel may drop the pages of a failed
  // sync, so every later one fails until that file is released.
  Result<std::uint64_t> sync();

  // Nothing refers to the file any more. It stays until that fact is synced.
  void release(std::uint64_t id);
  [[nodiscard]] std::set<std::uint64_t> released() const;
  void remove(const std::set<std::uint64_t>& ids);

  // Gives another store all files, as hard links if possible. REQUIRES: none is removed meanwhile.
  [[nodiscard]] Status copy_to(const std::filesystem::path& store_folder) const;
  [[nodiscard]] std::int64_t journal_bytes() const { return journal_bytes_; }

 private:
  [[nodiscard]] std::filesystem::path path_of(std::uint64_t id) const;

  const std::filesystem::path folder_;
  const std::shared_ptr<rocksdb::Env> env_;
  std::mutex sync_mutex_;                     // A sync must not overtake another.
  mutable std::mutex mutex_;                  // Guards the next two members.
  std::map<std::uint64_t, Status> unsynced_;  // With the error of an earlier attempt.
  std::set<std::uint64_t> released_;
  std::atomic<std::int64_t> journal_bytes_ = 0;
};

}  // namespace hyps::store

#include "common/cluster/store/reclaim.hpp"

#include <algorithm>

namespace hyps::store {

namespace {

// Limits write amplification: at most this many live bytes are copied to free one byte.
constexpr std::uint64_t kMaxCopiedPerFreed = 2;

// RocksDB collects blob files oldest first. Returns the fraction of them that is worth rewriting.
double collectable_fraction(rocksdb::DB& db, rocksdb::ColumnFamilyHandle& family,
                            std::uint64_t max_copied) {
  rocksdb::ColumnFamilyMetaData metadata;
  db.GetColumnFamilyMetaData(&family, &metadata);
  const auto& files = metadata.blob_files;
  std::uint64_t live = 0;
  std::uint64_t garbage = 0;
  std::size_t count = 0;
  for (std::size_t i = 0; i < files.size(); ++i) {
    live += files[i].total_blob_bytes - files[i].garbage_blob_bytes;
    garbage += files[i].garbage_blob_bytes;
    if (live > max_copied) break;
    if (files[i].garbage_blob_bytes > 0 && live <= garbage * kMaxCopiedPerFreed) count = i + 1;
  }
  if (count == 0) return 0;
  // RocksDB rounds the number of files down.
  return std::min(1.0, (static_cast<double>(count) + 0.5) / static_cast<double>(files.size()));
}

// CompactRange() returns before RocksDB's threads have deleted the obsolete files.
rocksdb::Status compact_and_wait(rocksdb::DB& db, rocksdb::ColumnFamilyHandle& family,
                                 const rocksdb::CompactRangeOptions& options) {
  rocksdb::Status status = db.CompactRange(options, &family, nullptr, nullptr);
  if (status.ok()) status = db.PauseBackgroundWork();
  return status.ok() ? db.ContinueBackgroundWork() : status;
}

}  // namespace

rocksdb::Status reclaim_space(rocksdb::DB& db, rocksdb::ColumnFamilyHandle& family,
                              std::int64_t free_bytes) {
  rocksdb::CompactRangeOptions options;
  options.exclusive_manual_compaction = false;
  options.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForce;
  // The first pass copies no blob. It counts the garbage and drops files that hold nothing else.
  options.blob_garbage_collection_policy = rocksdb::BlobGarbageCollectionPolicy::kDisable;
  rocksdb::Status status = compact_and_wait(db, family, options);
  if (!status.ok()) return status;
  const double fraction =
      collectable_fraction(db, family, static_cast<std::uint64_t>(free_bytes) / 2);
  if (fraction == 0) return status;
  options.blob_garbage_collection_policy = rocksdb::BlobGarbageCollectionPolicy::kForce;
  options.blob_garbage_collection_age_cutoff = fraction;
  return compact_and_wait(db, family, options);
}

}  // namespace hyps::store

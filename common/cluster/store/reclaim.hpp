// Returns the disk space of deleted values to the file system.
#pragma once

#include <rocksdb/db.h>

#include <cstdint>

namespace hyps::store {

// Compacts a column family, then rewrites blob files that hold much garbage, using at most half of
// `free_bytes` for the copies.
rocksdb::Status reclaim_space(rocksdb::DB& db, rocksdb::ColumnFamilyHandle& family,
                              std::int64_t free_bytes);

}  // namespace hyps::store

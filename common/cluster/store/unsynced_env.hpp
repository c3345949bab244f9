// Keeps RocksDB's files in the page cache until the kernel decides to write them.
#pragma once

#include <rocksdb/env.h>

#include <memory>

namespace hyps::store {

// Returns an environment like `base`, in which every sync does nothing.
std::shared_ptr<rocksdb::Env> without_syncs(const rocksdb::Env& base);

}  // namespace hyps::store

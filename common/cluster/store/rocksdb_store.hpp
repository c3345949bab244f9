// One RocksDB database as a store. open_rocksdb() combines two of them (README.md, "Tiers").
#pragma once

#include <rocksdb/env.h>

#include "common/cluster/store/store.hpp"

namespace hyps::store {

// Once the main store has a key with this prefix, releases before 0.7.0 refuse to open it.
inline constexpr std::string_view kPointerPrefix = "^";

struct MainStore {
  std::unique_ptr<Store> store;
  std::shared_ptr<rocksdb::Env> env;  // It encrypts other files like the store's own.
};

// Its errors are those of open_rocksdb().
Result<MainStore> open_main_store(const std::filesystem::path& folder,
                                  const Encryption& encryption);

// This store syncs none of its files, so it may fail to open after a power cut.
Result<std::unique_ptr<Store>> open_unsynced_store(const std::filesystem::path& folder,
                                                   const Encryption& encryption);

}  // namespace hyps::store

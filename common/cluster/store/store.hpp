// Store: an ordered key-value store behind a port. Two implementations: RocksDB and in-memory.
// Thread-safe. Keys and values are bytes.
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/blob.hpp"
#include "common/base/compression/pieces.hpp"
#include "common/base/result.hpp"
#include "common/base/time.hpp"

namespace hyps::store {

// Applied as one, all of it or nothing, in this order: delete_prefixes, deletes, puts.
struct Batch {
  std::vector<std::pair<std::string, Blob>> puts;
  std::vector<std::string> deletes;
  std::vector<std::string> delete_prefixes;
  bool sync = false;  // on disk when write() returns; else it may be lost in a crash
  // The compressed forms of some puts, by key. The store then need not compress them.
  std::map<std::string, compression::Pieces> pieces = {};

  [[nodiscard]] compression::Pieces pieces_of(const std::string& key) const {
    const auto found = pieces.find(key);
    return found == pieces.end() ? compression::Pieces() : found->second;
  }
  [[nodiscard]] bool empty() const {
    return puts.empty() && deletes.empty() && delete_prefixes.empty();
  }
  [[nodiscard]] std::size_t value_bytes() const {
    std::size_t bytes = 0;
    for (const auto& put : puts) bytes += put.second.size();
    return bytes;
  }
};

// Values under this prefix are large and long-lived. RocksDB keeps them in a separate column
// family, so that short-lived values never cause them to be rewritten.
inline constexpr const char* kFilePrefix = "f/";

// Checkpoints and images have tiers of their own, which spare the disk (README.md, "Tiers").
inline constexpr const char* kCheckpointPrefix = "c/";
inline constexpr std::size_t kMinRecentBytes = std::size_t{16} << 10U;
inline constexpr std::size_t kMinImageFileBytes = std::size_t{256} << 10U;
inline constexpr Milliseconds kMaxUnsyncedAge{30'000};

class Store {
 public:
  virtual ~Store() = default;
  // Applies the batches one after another, as one: all of them or none. On disk when it returns if
  // one of them is to be. Errors: io (disk full, …).
  virtual Status write(std::span<const Batch> batches) = 0;
  Status write(const Batch& batch) { return write(std::span(&batch, 1)); }
  // What was written before is on disk when it returns; others write meanwhile. Errors: io (any of
  // it may be lost). Recent checkpoints are exempt; see open_rocksdb().
  virtual Status sync() = 0;
  // Errors: not_found; corrupt; io.
  virtual Result<Blob> get(std::string_view key) const = 0;
  // Calls back in key order for every key with the prefix, until the callback returns false.
  virtual Status scan(std::string_view prefix,
                      const std::function<bool(std::string_view, const Blob&)>& found) const = 0;
  // Keys only, which leaves large values on disk.
  virtual Status scan_keys(std::string_view prefix,
                           const std::function<bool(std::string_view)>& found) const = 0;
  // The same for the keys that follow `after`. A store with many keys does not visit the others.
  virtual Status scan_keys_after(std::string_view prefix, std::string_view after,
                                 const std::function<bool(std::string_view)>& found) const {
    return scan_keys(prefix, [&](std::string_view key) { return key <= after || found(key); });
  }
  // Writes a store of all that is in this one into `folder`, for open_rocksdb; writes that happen
  // meanwhile go on, and are in it or not. Errors: invalid (there is something at `folder`); io.
  virtual Status backup(const std::filesystem::path& folder) const = 0;
  // Gives the disk back what deleted values take, and the log; that takes a while, and others go
  // on. Errors: io.
  virtual Status reclaim() = 0;
  // What the disk below has left for this store.
  [[nodiscard]] virtual std::int64_t free_bytes() const = 0;
  // What that disk holds in all.
  [[nodiscard]] virtual std::int64_t total_bytes() const = 0;
  // Whether writes that have returned are still waiting in memory (buffered_store.hpp).
  [[nodiscard]] virtual bool has_backlog() const { return false; }
  // Bytes that this process has sent to the disk, including the log and compactions.
  [[nodiscard]] virtual std::int64_t written_bytes() const { return 0; }
  // What was wrong at opening and was got over: to be told to people. Empty: nothing.
  [[nodiscard]] virtual std::string warning() const { return {}; }
  // The keys whose unsynced values a power cut has taken, although the rest of their batch
  // survived. They read as absent, and are listed here until they are deleted or written again.
  [[nodiscard]] virtual std::vector<std::string> lost_keys() const { return {}; }
};

// Whether nobody reads a store's files without its key.
struct Encryption {
  std::string key;        // kKeyBytes random bytes; empty: there is none, and the store is readable
  bool is_wanted = true;  // false: a store that has been encrypted with the key is to be readable
  // Before a store that is not as wanted is rewritten, which may take a while: how many bytes.
  std::function<void(std::int64_t)> rewrites;
};
constexpr std::size_t kKeyBytes = 32;

// Whether it takes a key to open the store in the folder. False if there is none.
bool is_encrypted(const std::filesystem::path& folder);

// Creates the folder. A store that is not encrypted as wanted is rewritten first; a crash meanwhile
// loses nothing, and the next call goes on. A damaged write-ahead log is got over: the folder as it
// was is kept beside it, what comes after the damage is lost, and warning() says so. Errors: io;
// corrupt (damaged beyond that; says where the copy is); overloaded (the disk is full, or has no
// room to rewrite the store); invalid (it is encrypted, and not with this key).
// A large checkpoint is synced only by the time it has lived for `max_unsynced_age`, unless that is
// zero or its batch asks for a sync.
Result<std::unique_ptr<Store>> open_rocksdb(const std::filesystem::path& folder,
                                            const Encryption& encryption = {},
                                            Milliseconds max_unsynced_age = kMaxUnsyncedAge);

}  // namespace hyps::store

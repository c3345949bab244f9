#include "common/cluster/store/rocksdb_store.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <rocksdb/cache.h>
#include <rocksdb/db.h>
#include <rocksdb/env.h>
#include <rocksdb/listener.h>
#include <rocksdb/table.h>
#include <rocksdb/utilities/checkpoint.h>
#include <rocksdb/write_batch.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <map>
#include <mutex>
#include <optional>
#include <system_error>

#include "common/base/private_folder.hpp"
#include "common/base/proc_file.hpp"
#include "common/cluster/store/backup_folder.hpp"
#include "common/cluster/store/damaged_copy.hpp"
#include "common/cluster/store/encryption.hpp"
#include "common/cluster/store/journal_cost.hpp"
#include "common/cluster/store/log_sync.hpp"
#include "common/cluster/store/packed_value.hpp"
#include "common/cluster/store/reclaim.hpp"
#include "common/cluster/store/rewriting.hpp"
#include "common/cluster/store/unsynced_env.hpp"

namespace hyps::store {

namespace {

// A key's entry holds the value itself, behind kHere, if that is small. Else, and in stores written
// before small ones were, it is empty, and an entry of its own has the value (README.md).
constexpr char kKeyEntry = 'k';
constexpr char kValueEntry = 'v';
constexpr char kHere = '=';
constexpr const char* kInFiles = ">";  // The value's entry is in the column family of files.
// Earlier releases print this name when they refuse to open the store.
constexpr const char* kFilesFamily = "files-since-hyps-0.3.0";
// These empty families do the same once a store has a compressed value, or a pointer.
constexpr const char* kPackedFamily = "compressed-since-hyps-0.6.0";
constexpr const char* kTiersFamily = "tiers-since-hyps-0.7.0";
constexpr std::size_t kSmallBytes = 2048;

std::string entry(char kind, std::string_view key) {
  std::string result(1, kind);
  result += key;
  return result;
}

// The first key after all with the prefix. An entry's prefix begins with a letter, so there is one.
std::string end_of_prefix(std::string prefix) {
  while (prefix.back() == '\xff') prefix.pop_back();
  prefix.back() = static_cast<char>(static_cast<unsigned char>(prefix.back()) + 1);
  return prefix;
}

Error translate(const rocksdb::Status& status, const std::string& what) {
  // RocksDB reports a table format that it does not know as corruption.
  if (status.ToString().find("unsupported format_version") != std::string::npos) {
    return {ErrorKind::unsupported,
            what + ": its tables were written by a newer RocksDB (" + status.ToString() +
                "). Run the hub on the Debian release that wrote them; see docs/upgrade.md"};
  }
  ErrorKind kind = ErrorKind::io;
  if (status.IsNotFound()) kind = ErrorKind::not_found;
  if (status.IsCorruption()) kind = ErrorKind::corrupt;
  return {kind, what + ": " + status.ToString()};
}

Status as_status(const rocksdb::Status& status, const std::string& what) {
  if (status.ok()) return {};
  return translate(status, what);
}

rocksdb::Slice slice(std::string_view text) { return {text.data(), text.size()}; }

// A compaction that meets a rotten blob fails, and RocksDB tries it again every second; by default
// it would also take no write any more, for ever. Whoever reads the value sees `corrupt`; when it
// has been written anew or deleted, the compaction succeeds.
class Setbacks final : public rocksdb::EventListener {
 public:
  void OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* status) override {
    const bool compacting = reason == rocksdb::BackgroundErrorReason::kCompaction;
    if (compacting && status->IsCorruption()) *status = rocksdb::Status::OK();
  }
  // It would look every five seconds whether a full disk has room again. write() knows at once.
  void OnErrorRecoveryBegin(rocksdb::BackgroundErrorReason /*reason*/, rocksdb::Status status,
                            bool* recovers) override {
    if (status.IsNoSpace()) *recovers = false;
  }
};

// RocksDB's own log would be a file beside the store, and Debian's library aborts at the line after
// one that a full disk has not taken. What matters comes as a status.
class NoLog final : public rocksdb::Logger {
 public:
  using rocksdb::Logger::Logv;
  void Logv(const char* /*format*/, va_list /*arguments*/) override {}
};

// Sized for a device with 1 GB of memory.
rocksdb::Options small_device_options(rocksdb::Env& env) {
  rocksdb::Options options;
  options.env = &env;
  options.create_if_missing = true;
  options.create_missing_column_families = true;
  options.enable_blob_files = true;
  options.min_blob_size = 4096;
  options.enable_blob_garbage_collection = true;
  options.blob_garbage_collection_age_cutoff = 0.25;
  options.blob_garbage_collection_force_threshold = 0.5;
  options.blob_file_size = 64U << 20U;
  options.write_buffer_size = 16U << 20U;
  options.max_write_buffer_number = 2;
  options.allow_fallocate = false;  // Preallocation takes 22 MB that reclaim() cannot free.
  options.max_open_files = 64;
  options.max_total_wal_size = 64U << 20U;
  options.wal_recovery_mode = rocksdb::WALRecoveryMode::kTolerateCorruptedTailRecords;
  options.compression = rocksdb::kNoCompression;
  options.max_background_jobs = 2;
  options.bytes_per_sync = 1U << 20U;
  options.wal_bytes_per_sync = 1U << 18U;
  options.info_log = std::make_shared<NoLog>();
  options.stats_dump_period_sec = 0;
  options.listeners.push_back(std::make_shared<Setbacks>());
  rocksdb::BlockBasedTableOptions table;
  table.format_version = 5;  // The newest format that Debian 12's RocksDB reads.
  table.block_cache = rocksdb::NewLRUCache(8U << 20U);
  options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  return options;
}

rocksdb::ColumnFamilyOptions file_options(rocksdb::ColumnFamilyOptions options) {
  options.write_buffer_size = 8U << 20U;
  options.enable_blob_garbage_collection = false;
  // Tables hold only references. Compacting them at once frees the blobs of a removed model.
  options.level0_file_num_compaction_trigger = 1;
  return options;
}

rocksdb::Options unsynced_options(rocksdb::Env& env) {
  rocksdb::Options options = small_device_options(env);
  static_cast<rocksdb::ColumnFamilyOptions&>(options) = file_options(options);
  options.write_buffer_size = 4U << 20U;  // Erased values stay in files until it is flushed.
  options.bytes_per_sync = options.wal_bytes_per_sync = 0;
  options.wal_recovery_mode = rocksdb::WALRecoveryMode::kPointInTimeRecovery;
  options.max_manifest_file_size = 1U << 20U;  // It grows with each of the frequent flushes.
  return options;
}

struct Database {
  std::unique_ptr<rocksdb::DB> rocks;
  std::unique_ptr<rocksdb::ColumnFamilyHandle> records;
  std::unique_ptr<rocksdb::ColumnFamilyHandle> files;
  std::map<std::string, std::unique_ptr<rocksdb::ColumnFamilyHandle>, std::less<>> markers;
  std::mutex marker_mutex;

  rocksdb::Status mark(const char* name) {
    const std::lock_guard lock(marker_mutex);
    if (markers.contains(name)) return {};
    rocksdb::ColumnFamilyHandle* family = nullptr;
    rocksdb::Status status = rocks->CreateColumnFamily(rocks->GetOptions(), name, &family);
    if (status.ok()) markers[name].reset(family);
    return status;
  }
};

Result<std::shared_ptr<Database>> open_database(const rocksdb::Options& options,
                                                const std::filesystem::path& folder) {
  rocksdb::DB* rocks = nullptr;
  std::vector<rocksdb::ColumnFamilyHandle*> families;
  std::vector<rocksdb::ColumnFamilyDescriptor> wanted{{rocksdb::kDefaultColumnFamilyName, options},
                                                      {kFilesFamily, file_options(options)}};
  std::vector<std::string> present;
  (void)rocksdb::DB::ListColumnFamilies(options, folder.string(), &present);
  for (const char* marker : {kPackedFamily, kTiersFamily}) {
    if (std::ranges::count(present, marker) > 0) wanted.emplace_back(marker, options);
  }
  const rocksdb::Status status =
      rocksdb::DB::Open(options, folder.string(), wanted, &families, &rocks);
  if (status.IsNoSpace()) {
    return Error{ErrorKind::overloaded, "the disk of " + folder.string() + " is full"};
  }
  if (!status.ok()) return translate(status, "cannot open the store " + folder.string());
  auto db = std::make_shared<Database>();
  db->rocks.reset(rocks);
  db->records.reset(families[0]);
  db->files.reset(families[1]);
  for (std::size_t i = 2; i < families.size(); ++i) db->markers[wanted[i].name].reset(families[i]);
  return db;
}

// The way to the database's files, which are as wanted then.
Result<std::shared_ptr<rocksdb::Env>> prepare_files(const std::filesystem::path& folder,
                                                    const Encryption& encryption) {
  const std::shared_ptr<rocksdb::Env> readable(rocksdb::Env::Default(), [](rocksdb::Env*) {});
  if (encryption.key.empty()) {
    if (!is_encrypted(folder)) return readable;
    return invalid("the store " + folder.string() +
                   " is encrypted; the hub needs its key (store_key_file)");
  }
  HYPS_TRY(std::shared_ptr<rocksdb::Env> encrypted, make_encrypted_env(encryption.key));
  HYPS_CHECK(rewrite(folder, *encrypted, encryption.is_wanted, encryption.rewrites));
  return encryption.is_wanted ? encrypted : readable;
}

class RocksStore final : public Store {
 public:
  RocksStore(std::shared_ptr<rocksdb::Env> env, rocksdb::Options options,
             std::shared_ptr<Database> db, std::filesystem::path folder, std::string warning)
      : env_(std::move(env)),
        options_(std::move(options)),
        db_(std::move(db)),
        folder_(std::move(folder)),
        warning_(std::move(warning)),
        logs_(folder_) {}

  Status write(std::span<const Batch> batches) override {
    rocksdb::Status status = apply(batches);
    if (!status.ok() && revive()) status = apply(batches);
    return as_status(status, "cannot write to the store " + folder_.string());
  }

  Status sync() override {
    if (logs_.has_failed()) revive();
    count_sync();
    const Status status = logs_.sync();
    return status ? status : status.error().about("cannot sync the store " + folder_.string());
  }

  Result<Blob> get(std::string_view key) const override {
    const auto db = current();
    if (!db) return unreadable(closed(), key);
    std::string value;
    const auto status =
        db->rocks->Get(rocksdb::ReadOptions(), slice(entry(kKeyEntry, key)), &value);
    if (!status.ok()) return unreadable(status, key);
    return value_of(*db, key, std::move(value));
  }

  Status scan(std::string_view prefix,
              const std::function<bool(std::string_view, const Blob&)>& found) const override {
    Status failed;
    HYPS_CHECK(each_entry(
        prefix, [&](std::string_view key, Database& db, const rocksdb::Iterator& iterator) {
          const auto value = value_of(db, key, iterator.value().ToString());
          if (value.ok()) return found(key, *value);
          failed = value.error();
          return false;
        }));
    return failed;
  }

  // Of a block that has rotted too: who reads its values is told.
  Status scan_keys(std::string_view prefix,
                   const std::function<bool(std::string_view)>& found) const override {
    return each_entry(
        prefix,
        [&](std::string_view key, Database&, const rocksdb::Iterator&) { return found(key); },
        false);
  }

  Status scan_keys_after(std::string_view prefix, std::string_view after,
                         const std::function<bool(std::string_view)>& found) const override {
    return each_entry(
        prefix,
        [&](std::string_view key, Database&, const rocksdb::Iterator&) {
          return key == after || found(key);
        },
        false, after);
  }

  // Files that never change are linked, not copied, on the same file system.
  Status backup(const std::filesystem::path& folder) const override {
    HYPS_CHECK(clear_backup_folder(folder));
    rocksdb::Checkpoint* made = nullptr;
    const auto db = current();
    rocksdb::Status status = !db ? closed() : rocksdb::Checkpoint::Create(db->rocks.get(), &made);
    const std::unique_ptr<rocksdb::Checkpoint> checkpoint(made);
    if (status.ok()) status = checkpoint->CreateCheckpoint(folder.string());
    make_private(folder);  // A copy of the backup keeps this mode.
    return as_status(status, "cannot write the backup " + folder.string());
  }

  // A blob file goes when nothing refers to it, and only a compaction finds that out.
  Status reclaim() override {
    const auto db = current();
    rocksdb::Status status = db ? reclaim_space(*db->rocks, *db->records, free_bytes()) : closed();
    if (status.ok()) status = reclaim_space(*db->rocks, *db->files, free_bytes());
    return as_status(status, "cannot reclaim disk space in the store " + folder_.string());
  }

  [[nodiscard]] std::int64_t free_bytes() const override {
    struct statvfs info {};
    if (::statvfs(folder_.c_str(), &info) != 0) return 0;
    return static_cast<std::int64_t>(info.f_bavail) * static_cast<std::int64_t>(info.f_frsize);
  }

  [[nodiscard]] std::int64_t total_bytes() const override {
    struct statvfs info {};
    if (::statvfs(folder_.c_str(), &info) != 0) return 0;
    return static_cast<std::int64_t>(info.f_blocks) * static_cast<std::int64_t>(info.f_frsize);
  }

  [[nodiscard]] std::string warning() const override { return warning_; }

  [[nodiscard]] std::int64_t written_bytes() const override {
    return disk_bytes_written("self") + journal_bytes_;
  }

  // Moves the files of an earlier release into their column family, one value per atomic write. A
  // value that is damaged or finds no space stays where it is, and can still be read there.
  void migrate_files() {
    constexpr std::int64_t kRoomToMigrate = 512 << 20;
    std::vector<std::string> keys;
    (void)each_entry(kFilePrefix,
                     [&](std::string_view key, Database&, const rocksdb::Iterator& iterator) {
                       if (iterator.value().empty()) keys.emplace_back(key);
                       return true;
                     });
    bool has_moved = false;
    for (const std::string& key : keys) {
      if (free_bytes() < kRoomToMigrate) break;
      const auto value = get(key);
      if (value.ok() && Store::write(Batch{{{key, *value}}, {key}, {}}).ok()) has_moved = true;
    }
    if (has_moved) (void)reclaim();
  }

 private:
  // Of a WriteBatch for all, about: a small entry behind a large one would move all before it.
  static std::size_t size_of(std::span<const Batch> batches) {
    constexpr std::size_t kHead = 32;  // of an entry
    std::size_t size = kHead;
    for (const Batch& batch : batches) {
      for (const auto& key : batch.deletes) size += 2 * (key.size() + kHead);
      for (const auto& [key, value] : batch.puts) size += 2 * (key.size() + kHead) + value.size();
    }
    return size;
  }
  // `all`: what is written with the batch.
  rocksdb::Status collect(Database& db, const Batch& batch, std::span<const Batch> all,
                          rocksdb::WriteBatch& changes) const {
    rocksdb::Status status;
    for (const auto& prefix : batch.delete_prefixes) {
      if (status.ok()) status = delete_prefix(prefix, all, changes);
      if (status.ok() &&
          (prefix.starts_with(kFilePrefix) || std::string_view(kFilePrefix).starts_with(prefix))) {
        const std::string begin = entry(kValueEntry, prefix);
        status = changes.DeleteRange(db.files.get(), begin, end_of_prefix(begin));
      }
    }
    for (const auto& key : batch.deletes) {
      if (status.ok()) status = changes.Delete(entry(kKeyEntry, key));
      if (status.ok()) status = changes.Delete(entry(kValueEntry, key));
      if (status.ok() && key.starts_with(kFilePrefix)) {
        status = changes.Delete(db.files.get(), entry(kValueEntry, key));
      }
    }
    for (const auto& [key, value] : batch.puts) {
      if (status.ok() && key.starts_with(kPointerPrefix)) status = db.mark(kTiersFamily);
      if (!status.ok()) break;
      const auto packed = pack_value(key, value, batch.pieces_of(key));
      status = packed ? put_packed(db, key, *packed, changes) : put(db, key, value.text(), changes);
    }
    return status;
  }

  static rocksdb::Status put_packed(Database& db, const std::string& key, const PackedValue& value,
                                    rocksdb::WriteBatch& changes) {
    rocksdb::Status status = db.mark(kPackedFamily);
    if (status.ok()) status = changes.Put(entry(kKeyEntry, key), value.header);
    return status.ok() ? changes.Put(entry(kValueEntry, key), slice(value.bytes.text())) : status;
  }

  // A large value that a small one takes the place of stays behind it until the key is deleted.
  static rocksdb::Status put(Database& db, const std::string& key, std::string_view value,
                             rocksdb::WriteBatch& changes) {
    if (value.size() <= kSmallBytes) {
      std::string here(1, kHere);
      here += value;
      return changes.Put(entry(kKeyEntry, key), here);
    }
    const bool is_file = key.starts_with(kFilePrefix);
    const rocksdb::Status status = changes.Put(entry(kKeyEntry, key), is_file ? kInFiles : "");
    const auto& family = is_file ? db.files : db.records;
    return status.ok() ? changes.Put(family.get(), entry(kValueEntry, key), slice(value)) : status;
  }

  // One by one if they are few: RocksDB sorts all range tombstones of its buffer anew for the first
  // read after each new one, which thousands of small jobs would feel.
  rocksdb::Status delete_prefix(const std::string& prefix, std::span<const Batch> all,
                                rocksdb::WriteBatch& changes) const {
    constexpr std::size_t kFew = 32;
    std::vector<std::string> entries;  // of the first few keys
    std::size_t keys = 0;
    const Status scanned =
        each_entry(prefix, [&](std::string_view key, Database&, const rocksdb::Iterator& iterator) {
          entries.push_back(entry(kKeyEntry, key));
          const bool is_here = iterator.value().starts_with(slice({&kHere, 1}));
          if (!is_here) entries.push_back(entry(kValueEntry, key));
          return ++keys <= kFew;
        });
    rocksdb::Status status;
    if (scanned.ok() && keys <= kFew && !puts_below(prefix, all)) {
      for (const auto& known : entries) {
        if (status.ok()) status = changes.Delete(known);
      }
      return status;
    }
    for (const char kind : {kKeyEntry, kValueEntry}) {
      const std::string begin = entry(kind, prefix);
      if (status.ok()) status = changes.DeleteRange(begin, end_of_prefix(begin));
    }
    return status;
  }
  static bool puts_below(const std::string& prefix, std::span<const Batch> batches) {
    return std::any_of(batches.begin(), batches.end(), [&](const Batch& batch) {
      return std::any_of(batch.puts.begin(), batch.puts.end(),
                         [&](const auto& put) { return put.first.starts_with(prefix); });
    });
  }

  // Of a key whose own entry holds this.
  static Result<Blob> value_of(Database& db, std::string_view key, std::string held) {
    if (held.starts_with(kHere)) {
      const Blob all = Blob::of(std::move(held));
      return all.slice(1, all.size() - 1);
    }
    std::string value;
    const auto& family = held == kInFiles ? db.files : db.records;
    const auto status =
        db.rocks->Get(rocksdb::ReadOptions(), family.get(), slice(entry(kValueEntry, key)), &value);
    if (!status.ok()) return unreadable(status, key);
    if (!held.starts_with(kPacked)) return Blob::of(std::move(value));
    return unpack_value({std::move(held), Blob::of(std::move(value))});
  }
  static Error unreadable(const rocksdb::Status& status, std::string_view key) {
    Error error = translate(status, fmt::format("cannot read '{}' from the store", key));
    if (status.IsPathNotFound()) error.kind = ErrorKind::corrupt;  // a blob file is gone
    return error;
  }

  Status each_entry(
      std::string_view prefix,
      const std::function<bool(std::string_view, Database&, const rocksdb::Iterator&)>& visit,
      bool verified = true, std::string_view first = {}) const {
    const std::string begin = entry(kKeyEntry, prefix);
    const std::string end = end_of_prefix(begin);
    const rocksdb::Slice upper_bound(end);
    rocksdb::ReadOptions options;
    options.iterate_upper_bound = &upper_bound;
    options.fill_cache = false;
    options.verify_checksums = verified;
    const auto db = current();
    if (!db) return as_status(closed(), fmt::format("cannot scan '{}' in the store", prefix));
    const std::unique_ptr<rocksdb::Iterator> iterator(db->rocks->NewIterator(options));
    for (iterator->Seek(std::max(begin, entry(kKeyEntry, first))); iterator->Valid();
         iterator->Next()) {
      if (!visit(iterator->key().ToStringView().substr(1), *db, *iterator)) break;
    }
    return as_status(iterator->status(), fmt::format("cannot scan '{}' in the store", prefix));
  }

  rocksdb::Status apply(std::span<const Batch> batches) {
    const auto db = current();
    if (!db || logs_.has_failed()) return closed();
    rocksdb::WriteBatch changes(size_of(batches));
    rocksdb::Status status;
    rocksdb::WriteOptions options;
    for (const Batch& batch : batches) {
      if (status.ok()) status = collect(*db, batch, batches, changes);
      options.sync = options.sync || batch.sync;
    }
    unsynced_bytes_ += static_cast<std::int64_t>(changes.GetDataSize());
    if (options.sync) count_sync();
    return status.ok() ? db->rocks->Write(options, &changes) : status;
  }

  void count_sync() {
    const std::int64_t bytes = unsynced_bytes_.exchange(0);
    if (bytes > 0) journal_bytes_ += kJournalBytesPerSync + journal_bytes_for_blocks(bytes);
  }

  // Reopens the store after a failure, which saves the log's contents in tables. It waits for a
  // disk that keeps what it is given, because until then the open store can still be read.
  bool revive() {
    const std::lock_guard lock(revival_mutex_);
    if (std::chrono::steady_clock::now() < next_revival_) return false;
    if (free_bytes() > logs_.bytes() + kRoomToGoOn && is_disk_sound() && reopen()) return true;
    next_revival_ = std::chrono::steady_clock::now() + kRevivalPause;
    return false;
  }
  bool reopen() {
    const std::lock_guard lock(mutex_);
    if (db_.use_count() > 1) return false;
    db_.reset();
    if (is_encrypted(folder_) && !repair_headers(folder_, *env_).ok()) return false;
    auto opened = open_database(options_, folder_);
    if (!opened.ok()) return false;
    db_ = std::move(opened).value();
    logs_.reset();
    return true;
  }
  [[nodiscard]] bool is_disk_sound() const {
    const std::filesystem::path file = folder_ / "probe.tmp";
    const int fd = ::open(file.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (fd < 0) return false;
    const bool kept = ::write(fd, "?", 1) == 1 && ::fsync(fd) == 0;
    ::close(fd);
    ::unlink(file.c_str());
    return kept;
  }

  // Whoever holds it keeps it open.
  std::shared_ptr<Database> current() const {
    const std::lock_guard lock(mutex_);
    return db_;
  }
  static rocksdb::Status closed() {
    return rocksdb::Status::IOError("the store failed and has not been reopened yet");
  }

  static constexpr std::chrono::milliseconds kRevivalPause{200};
  static constexpr std::int64_t kRoomToGoOn = 1 << 20;

  const std::shared_ptr<rocksdb::Env> env_;  // outlives db_
  const rocksdb::Options options_;
  mutable std::mutex mutex_;  // guards db_
  std::shared_ptr<Database> db_;
  std::mutex revival_mutex_;  // Guards next_revival_.
  std::chrono::steady_clock::time_point next_revival_;
  const std::filesystem::path folder_;
  const std::string warning_;
  LogSync logs_;
  std::atomic<std::int64_t> unsynced_bytes_ = 0;
  std::atomic<std::int64_t> journal_bytes_ = 0;
};

}  // namespace

Result<std::unique_ptr<Store>> open_unsynced_store(const std::filesystem::path& folder,
                                                   const Encryption& encryption) {
  HYPS_TRY(const auto base, prepare_files(folder, encryption));
  auto env = without_syncs(*base);
  const rocksdb::Options options = unsynced_options(*env);
  HYPS_TRY(auto db, open_database(options, folder));
  return std::unique_ptr<Store>(
      std::make_unique<RocksStore>(std::move(env), options, std::move(db), folder, ""));
}

Result<MainStore> open_main_store(const std::filesystem::path& folder,
                                  const Encryption& encryption) {
  const std::error_code failed = create_private_folder(folder);
  if (failed == std::errc::no_space_on_device) {
    return Error{ErrorKind::overloaded, "the disk of " + folder.string() + " is full"};
  }
  if (failed) {
    return Error{ErrorKind::io,
                 "cannot create the folder " + folder.string() + ": " + failed.message()};
  }
  HYPS_TRY(auto env, prepare_files(folder, encryption));
  rocksdb::Options options = small_device_options(*env);
  auto db = open_database(options, folder);
  std::string warning;
  if (!db.ok() && db.error().kind == ErrorKind::corrupt) {
    HYPS_TRY(const auto copy, keep_damaged_copy(folder));
    warning = fmt::format(
        "{}; the damaged store is kept as {}, and what was written after the damage is lost",
        db.error().message, copy.string());
    options.wal_recovery_mode = rocksdb::WALRecoveryMode::kPointInTimeRecovery;
    db = open_database(options, folder);
    if (!db.ok()) return Error{db.error().kind, db.error().message + "; " + warning};
  }
  if (!db.ok()) return db.error();
  auto store = std::make_unique<RocksStore>(env, small_device_options(*env), std::move(db).value(),
                                            folder, std::move(warning));
  store->migrate_files();
  return MainStore{std::move(store), std::move(env)};
}

}  // namespace hyps::store

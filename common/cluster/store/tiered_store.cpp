// Combines the main store, the recent checkpoints and the image files (README.md, "Tiers").
#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <cstdlib>
#include <optional>
#include <thread>

#include "common/cluster/store/backup_folder.hpp"
#include "common/cluster/store/image_files.hpp"
#include "common/cluster/store/log_sync.hpp"
#include "common/cluster/store/pointer.hpp"
#include "common/cluster/store/recent_checkpoints.hpp"
#include "common/cluster/store/rocksdb_store.hpp"

namespace hyps::store {
namespace {

namespace fs = std::filesystem;
using Clock = std::chrono::steady_clock;
using Tier = Pointer::Tier;

constexpr const char* kSyncedKey = "^";  // Its value is the ID up to which all images are synced.
constexpr std::string_view kImageName = "/@image";
// A checkpoint is promoted at the fourth or fifth tick of its life, which leaves one for the sync.
constexpr int kTicksPerAge = 6;
constexpr int kTicksUntilPromotion = 4;

std::string pointer_key(std::string_view key) { return std::string(kPointerPrefix) += key; }

class TieredStore final : public Store {
 public:
  TieredStore(MainStore main, const fs::path& folder, const Encryption& encryption,
              Milliseconds max_age)
      : main_(std::move(main.store)),
        images_(std::make_unique<ImageFiles>(folder, std::move(main.env))),
        recent_(std::make_unique<RecentCheckpoints>(folder / "recent", encryption)),
        max_age_(max_age) {}
  TieredStore(const TieredStore&) = delete;
  TieredStore& operator=(const TieredStore&) = delete;

  ~TieredStore() override {
    {
      const std::lock_guard lock(mutex_);
      is_stopping_ = true;
    }
    stopping_.notify_all();
    if (ticker_.joinable()) ticker_.join();
  }

  Status start() {
    HYPS_CHECK(recover());
    ticker_ = std::thread([this] { run_ticks(); });
    return {};
  }

  Status write(std::span<const Batch> batches) override {
    // An image that cannot be synced fails its acceptance in sync(), and must not stop other
    // writes.
    if (std::ranges::any_of(batches, &Batch::sync)) (void)sync_images();
    const std::lock_guard lock(write_mutex_);
    Write write{{batches.begin(), batches.end()}};
    for (Batch& batch : write.batches) divert(batch, write);
    return commit(std::move(write));
  }

  Status sync() override { return sync_all(); }

  Result<Blob> get(std::string_view key) const override {
    for (;;) {
      const std::optional<Pointer> pointer = find(key);
      Result<Blob> value = pointer ? read(*pointer) : main_->get(key);
      if (value && !value->empty()) return value;
      if (!key.starts_with(kCheckpointPrefix) && !is_image(key)) return value;
      if (!pointer && !value) return value;  // Every tier leaves its key in the main store.
      // A write may be moving or replacing the value.
      const std::lock_guard lock(write_mutex_);
      if (find(key) == pointer) return pointer ? value : main_->get(key);
    }
  }

  Status scan(std::string_view prefix,
              const std::function<bool(std::string_view, const Blob&)>& found) const override {
    Status status;
    HYPS_CHECK(main_->scan(prefix, [&](std::string_view key, const Blob& held) {
      if (is_hidden(key)) return true;
      if (!held.empty()) return found(key, held);
      const Result<Blob> value = get(key);
      if (!value && value.error().kind != ErrorKind::not_found) status = value.error();
      return value ? found(key, *value) : status.ok();
    }));
    return status;
  }

  Status scan_keys(std::string_view prefix,
                   const std::function<bool(std::string_view)>& found) const override {
    return main_->scan_keys(prefix,
                            [&](std::string_view key) { return is_hidden(key) || found(key); });
  }

  Status scan_keys_after(std::string_view prefix, std::string_view after,
                         const std::function<bool(std::string_view)>& found) const override {
    return main_->scan_keys_after(
        prefix, after, [&](std::string_view key) { return is_hidden(key) || found(key); });
  }

  Status backup(const fs::path& folder) const override {
    HYPS_CHECK(clear_backup_folder(folder));
    const fs::path partial = folder.string() + ".tmp";
    std::error_code error;
    fs::remove_all(partial, error);
    ++backups_;
    const Status status = copy_to(partial);
    --backups_;
    if (status) fs::rename(partial, folder, error);
    if (status && !error) return sync_folder(fs::absolute(folder, error).parent_path());
    const Error failure = status ? Error{ErrorKind::io, error.message()} : status.error();
    fs::remove_all(partial, error);
    return failure.about("cannot write the backup " + folder.string());
  }

  Status reclaim() override {
    if (!images_->released().empty()) (void)sync_all();
    recent_->rotate();
    return main_->reclaim();
  }

  [[nodiscard]] std::vector<std::string> lost_keys() const override {
    const std::lock_guard lock(mutex_);
    std::vector<std::string> keys;
    for (const auto& [key, entry] : index_) {
      if (entry.pointer.tier == Tier::lost) keys.push_back(key);
    }
    return keys;
  }

  // The kernel counts a page when it becomes dirty, and takes that back when its file is deleted.
  [[nodiscard]] std::int64_t written_bytes() const override {
    const std::int64_t bytes =
        main_->written_bytes() + images_->journal_bytes() - recent_->file_bytes();
    const std::lock_guard lock(mutex_);
    return written_bytes_ = std::max(written_bytes_, bytes);
  }
  [[nodiscard]] std::int64_t free_bytes() const override { return main_->free_bytes(); }
  [[nodiscard]] std::int64_t total_bytes() const override { return main_->total_bytes(); }
  [[nodiscard]] std::string warning() const override { return main_->warning(); }

 private:
  struct Entry {
    Pointer pointer;
    Clock::time_point written = Clock::time_point::min();  // It is unknown after a restart.
  };
  struct Write {
    std::vector<Batch> batches;
    std::map<std::string, std::optional<Pointer>> pointers{};  // As the write leaves them.
    std::vector<Pointer> created{};
  };

  // ---- Reading ----

  static bool is_image(std::string_view key) { return key.find(kImageName) != std::string::npos; }

  [[nodiscard]] std::optional<Pointer> find(std::string_view key) const {
    const std::lock_guard lock(mutex_);
    const auto found = index_.find(key);
    return found == index_.end() ? std::nullopt : std::optional(found->second.pointer);
  }

  [[nodiscard]] bool is_hidden(std::string_view key) const {
    const std::optional<Pointer> pointer = find(key);
    return key.starts_with(kPointerPrefix) || (pointer && pointer->tier == Tier::lost);
  }

  [[nodiscard]] Result<Blob> read(const Pointer& pointer) const {
    if (pointer.tier == Tier::image) return images_->get(pointer.id, pointer.digest);
    if (pointer.tier == Tier::recent) return recent_->get(pointer.id);
    return Error{ErrorKind::not_found, "the value was lost in a power cut"};
  }

  // ---- Writing. These functions require write_mutex_, so they may read index_. ----

  // Returns nullopt if the value belongs in the main store, or if its tier cannot take it.
  std::optional<Pointer> place(std::string_view key, const Blob& value,
                               compression::Pieces pieces) {
    const std::uint64_t id = ++last_id_;
    if (is_image(key)) {
      if (value.size() < kMinImageFileBytes || !images_->put(id, value)) return std::nullopt;
      return Pointer{Tier::image, id, digest_of(value.bytes())};
    }
    const bool is_recent = key.starts_with(kCheckpointPrefix) && value.size() > kMinRecentBytes &&
                           max_age_.count() > 0 && backups_ == 0;
    if (!is_recent || !recent_->put(id, value, std::move(pieces))) return std::nullopt;
    return Pointer{Tier::recent, id};
  }

  // Moves the batch's large values to their tiers, and notes the pointers that it changes.
  void divert(Batch& batch, Write& write) {
    const auto drop = [&](const std::string& key) {
      if (index_.contains(key) || write.pointers.contains(key)) write.pointers[key].reset();
    };
    for (const std::string& prefix : batch.delete_prefixes) {
      for (auto at = index_.lower_bound(prefix);
           at != index_.end() && at->first.starts_with(prefix); ++at)
        drop(at->first);
      for (auto& [key, pointer] : write.pointers) {
        if (key.starts_with(prefix)) pointer.reset();
      }
    }
    std::ranges::for_each(batch.deletes, drop);
    for (auto& [key, value] : batch.puts) {
      drop(key);
      const std::optional<Pointer> pointer =
          batch.sync ? std::nullopt : place(key, value, batch.pieces_of(key));
      if (!pointer) continue;
      write.pointers[key] = write.created.emplace_back(*pointer);
      batch.deletes.push_back(key);  // An earlier large value would otherwise stay on the disk.
      value = Blob();
    }
  }

  Status commit(Write write) const {
    Batch& pointers = write.batches.emplace_back();
    for (const auto& [key, pointer] : write.pointers) {
      if (pointer) pointers.puts.emplace_back(pointer_key(key), Blob::of(encode(*pointer)));
      if (!pointer) pointers.deletes.push_back(pointer_key(key));
    }
    const Status status = main_->write(write.batches);
    std::vector<Pointer> unused = std::move(write.created);
    if (status) {
      const std::lock_guard lock(mutex_);
      for (const auto& [key, pointer] : write.pointers) {
        if (const auto old = index_.extract(key)) unused.push_back(old.mapped().pointer);
        if (!pointer) continue;
        index_[key] = {*pointer, Clock::now()};
        std::erase(unused, *pointer);
      }
    }
    for (const Pointer& pointer : unused) {
      if (pointer.tier == Tier::recent) recent_->erase(pointer.id);
      if (pointer.tier != Tier::image) continue;
      images_->release(pointer.id);
      if (!status) images_->remove({pointer.id});  // Retries would otherwise fill the disk.
    }
    return status;
  }

  // ---- Syncing ----

  Status sync_images() const {
    HYPS_TRY(const std::uint64_t id, images_->sync());
    // If this write fails, the next start only verifies more files.
    if (id > 0) (void)main_->write(Batch{{{kSyncedKey, Blob::of(std::to_string(id))}}, {}, {}});
    return {};
  }

  Status sync_all() const {
    const std::set<std::uint64_t> released = images_->released();
    HYPS_CHECK(sync_images());
    HYPS_CHECK(main_->sync());
    if (backups_ == 0) images_->remove(released);
    return {};
  }

  // Moves the checkpoints that were written before `time` to the main store. Returns how many.
  Result<int> promote(Clock::time_point time) const {
    std::vector<std::pair<std::string, Pointer>> due;
    {
      const std::lock_guard in_turn(write_mutex_);
      for (const auto& [key, entry] : index_) {
        if (entry.pointer.tier == Tier::recent && entry.written <= time)
          due.emplace_back(key, entry.pointer);
      }
    }
    int moved = 0;
    for (const auto& [key, pointer] : due) {
      const Result<Blob> value = read(pointer);
      const std::lock_guard lock(write_mutex_);
      if (!value || find(key) != pointer) continue;
      HYPS_CHECK(commit({{Batch{{{key, *value}}, {}, {}}}, {{key, std::nullopt}}}));
      ++moved;
    }
    return moved;
  }

  Status copy_to(const fs::path& folder) const {
    HYPS_CHECK(promote(Clock::time_point::max()));
    HYPS_CHECK(main_->backup(folder));
    return images_->copy_to(folder);
  }

  void run_ticks() {
    const Milliseconds age = max_age_.count() > 0 ? max_age_ : kMaxUnsyncedAge;
    const Clock::duration tick = Clock::duration(age) / kTicksPerAge;
    bool needs_sync = false;
    for (std::unique_lock lock(mutex_); !is_stopping_;) {
      lock.unlock();
      const Result<int> moved = promote(Clock::now() - kTicksUntilPromotion * tick);
      needs_sync = needs_sync || !moved || *moved > 0 || !images_->released().empty();
      if (needs_sync) needs_sync = !sync_all();
      recent_->rotate();
      lock.lock();
      stopping_.wait_for(lock, tick, [this] { return is_stopping_; });
    }
  }

  // ---- Opening ----

  Status read_index() {
    return main_->scan_keys(kPointerPrefix, [&](std::string_view key) {
      if (key == kSyncedKey) return true;
      // A damaged pointer leads to no file, so reading its value reports the damage.
      const Result<Blob> text = main_->get(key);
      index_[std::string(key.substr(kPointerPrefix.size()))] = {text ? decode_pointer(text->text())
                                                                     : Pointer{Tier::image}};
      return true;
    });
  }

  // Marks the unsynced values that did not survive, and removes those without a pointer.
  Status recover() {
    HYPS_CHECK(read_index());
    const Result<Blob> mark = main_->get(kSyncedKey);
    const std::uint64_t synced =
        mark ? std::strtoull(std::string(mark->text()).c_str(), nullptr, 10) : 0;
    HYPS_TRY(std::set<std::uint64_t> stray_images, images_->ids());
    std::set<std::uint64_t> stray_checkpoints = recent_->ids();
    last_id_ = std::max({synced, stray_images.empty() ? 0 : *stray_images.rbegin(),
                         stray_checkpoints.empty() ? 0 : *stray_checkpoints.rbegin()});
    Batch losses;
    for (auto& [key, entry] : index_) {
      Pointer& pointer = entry.pointer;
      last_id_ = std::max(last_id_, pointer.id);
      const bool is_unsynced =
          pointer.tier == Tier::recent || (pointer.tier == Tier::image && pointer.id > synced);
      if (is_unsynced && !read(pointer)) {
        pointer = {Tier::lost, pointer.id};
        losses.puts.emplace_back(pointer_key(key), Blob::of(encode(pointer)));
      }
      if (pointer.tier == Tier::recent) stray_checkpoints.erase(pointer.id);
      if (pointer.tier == Tier::image) stray_images.erase(pointer.id);
      if (pointer.tier == Tier::image && is_unsynced) images_->mark_unsynced(pointer.id);
    }
    for (const std::uint64_t id : stray_checkpoints) recent_->erase(id);
    for (const std::uint64_t id : stray_images) images_->release(id);
    if (!losses.empty()) (void)main_->write(losses);
    return {};
  }

  const std::unique_ptr<Store> main_;
  const std::unique_ptr<ImageFiles> images_;
  const std::unique_ptr<RecentCheckpoints> recent_;
  const Milliseconds max_age_;
  mutable std::atomic<int> backups_ = 0;  // Meanwhile, no image is removed, and nothing is recent.

  mutable std::mutex write_mutex_;
  std::uint64_t last_id_ = 0;

  mutable std::mutex mutex_;  // Guards the next three. A change of index_ also needs write_mutex_.
  mutable std::map<std::string, Entry, std::less<>> index_;
  mutable std::int64_t written_bytes_ = 0;
  bool is_stopping_ = false;
  std::condition_variable stopping_;
  std::thread ticker_;
};

}  // namespace

Result<std::unique_ptr<Store>> open_rocksdb(const fs::path& folder, const Encryption& encryption,
                                            Milliseconds max_unsynced_age) {
  HYPS_TRY(MainStore main, open_main_store(folder, encryption));
  auto store = std::make_unique<TieredStore>(std::move(main), folder, encryption, max_unsynced_age);
  HYPS_CHECK(store->start());
  return std::unique_ptr<Store>(std::move(store));
}

}  // namespace hyps::store

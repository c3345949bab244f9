#include "common/cluster/store/recent_checkpoints.hpp"

#include <cstdlib>
#include <utility>

#include "common/cluster/store/rocksdb_store.hpp"

namespace hyps::store {
namespace {

namespace fs = std::filesystem;

// With this prefix, the value is compressed, which leaves fewer dirty pages in memory.
std::string key_of(std::uint64_t id) { return kCheckpointPrefix + std::to_string(id); }

}  // namespace

RecentCheckpoints::RecentCheckpoints(fs::path folder, Encryption encryption)
    : folder_(std::move(folder)), encryption_(std::move(encryption)) {
  encryption_.rewrites = {};
  std::error_code error;
  if (fs::exists(folder_, error) && (!open() || ids().empty())) discard();
}

Status RecentCheckpoints::open() {
  const std::lock_guard lock(mutex_);
  if (store_) return {};
  HYPS_TRY(store_, open_unsynced_store(folder_, encryption_));
  return {};
}

void RecentCheckpoints::discard() {
  const std::lock_guard lock(mutex_);
  store_.reset();
  std::error_code error;
  fs::remove_all(folder_, error);
}

std::shared_ptr<Store> RecentCheckpoints::current() const {
  const std::lock_guard lock(mutex_);
  return store_;
}

Status RecentCheckpoints::put(std::uint64_t id, const Blob& value, compression::Pieces pieces) {
  HYPS_CHECK(open());
  Batch batch;
  batch.puts.emplace_back(key_of(id), value);
  batch.pieces[key_of(id)] = std::move(pieces);
  const Status status = current()->write(batch);
  has_changed_ = true;
  return status;
}

Result<Blob> RecentCheckpoints::get(std::uint64_t id) const {
  const auto store = current();
  if (!store) return Error{ErrorKind::not_found, "the recent checkpoints are lost"};
  return store->get(key_of(id));
}

void RecentCheckpoints::erase(std::uint64_t id) {
  const auto store = current();
  if (store && !store->write(Batch{{}, {key_of(id)}, {}})) {
    const std::lock_guard lock(mutex_);
    unerased_.push_back(id);
  }
  has_changed_ = true;
}

std::set<std::uint64_t> RecentCheckpoints::ids() const {
  std::set<std::uint64_t> found;
  const auto store = current();
  if (!store) return found;
  (void)store->scan_keys(kCheckpointPrefix, [&](std::string_view key) {
    key.remove_prefix(std::string_view(kCheckpointPrefix).size());
    found.insert(std::strtoull(std::string(key).c_str(), nullptr, 10));
    return true;
  });
  return found;
}

void RecentCheckpoints::rotate() {
  std::unique_lock lock(mutex_);
  const std::vector<std::uint64_t> unerased = std::exchange(unerased_, {});
  lock.unlock();
  for (const std::uint64_t id : unerased) erase(id);
  const auto store = current();
  if (store && has_changed_.exchange(false)) (void)store->reclaim();
}

std::int64_t RecentCheckpoints::file_bytes() const {
  std::int64_t bytes = 0;
  std::error_code error;
  for (fs::directory_iterator at(folder_, error), end; !error && at != end; at.increment(error)) {
    std::error_code deleted;
    const auto size = at->file_size(deleted);
    if (!deleted) bytes += static_cast<std::int64_t>(size);
  }
  return bytes;
}

}  // namespace hyps::store

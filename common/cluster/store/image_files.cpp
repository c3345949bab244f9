#include "common/cluster/store/image_files.hpp"

#include <cstdlib>
#include <string>

#include "common/cluster/store/encryption.hpp"
#include "common/cluster/store/journal_cost.hpp"
#include "common/cluster/store/log_sync.hpp"

namespace hyps::store {
namespace {

namespace fs = std::filesystem;

Error io_error(const fs::path& path, const std::error_code& error) {
  return {ErrorKind::io, path.string() + ": " + error.message()};
}

Status create_folder(const fs::path& folder) {
  std::error_code error;
  if (fs::create_directory(folder, error)) return sync_folder(folder.parent_path());
  return error ? io_error(folder, error) : Status();
}

}  // namespace

fs::path ImageFiles::path_of(std::uint64_t id) const {
  return folder_ / (std::to_string(id) + kImageExtension);
}

Status ImageFiles::put(std::uint64_t id, const Blob& image) {
  HYPS_CHECK(create_folder(folder_));
  const rocksdb::Status status = rocksdb::WriteStringToFile(
      env_.get(), {image.text().data(), image.size()}, path_of(id).string());
  if (!status.ok()) {
    remove({id});
    return Error{ErrorKind::io, status.ToString()};
  }
  mark_unsynced(id);
  return {};
}

Result<Blob> ImageFiles::get(std::uint64_t id, const Digest& digest) const {
  const fs::path file = path_of(id);
  std::string bytes;
  const rocksdb::Status status = has_torn_header(file)
                                     ? rocksdb::Status::Corruption()
                                     : rocksdb::ReadFileToString(env_.get(), file.string(), &bytes);
  if (status.ok() && digest_of(bytes) == digest) return Blob::of(std::move(bytes));
  if (status.IsIOError() && !status.IsPathNotFound())
    return Error{ErrorKind::io, "cannot read an image from the store: " + status.ToString()};
  return Error{ErrorKind::corrupt, "the stored image " + file.string() + " is missing or damaged"};
}

Result<std::set<std::uint64_t>> ImageFiles::ids() const {
  std::set<std::uint64_t> found;
  std::error_code error;
  for (fs::directory_iterator at(folder_, error), end; !error && at != end; at.increment(error)) {
    const std::uint64_t id = std::strtoull(at->path().filename().c_str(), nullptr, 10);
    if (at->path() == path_of(id)) found.insert(id);
  }
  if (error && error != std::errc::no_such_file_or_directory) return io_error(folder_, error);
  return found;
}

void ImageFiles::mark_unsynced(std::uint64_t id) {
  const std::lock_guard lock(mutex_);
  unsynced_.try_emplace(id);
}

Result<std::uint64_t> ImageFiles::sync() {
  const std::lock_guard in_turn(sync_mutex_);
  std::unique_lock lock(mutex_);
  const std::map<std::uint64_t, Status> pending = unsynced_;
  lock.unlock();
  if (pending.empty()) return std::uint64_t{0};
  for (const auto& [id, earlier] : pending) {
    const Status status = earlier ? sync_file(path_of(id)) : earlier;
    if (status) continue;
    lock.lock();
    if (unsynced_.contains(id)) unsynced_[id] = status;
    return status.error();
  }
  HYPS_CHECK(sync_folder(folder_));
  journal_bytes_ += std::ssize(pending) * kJournalBytesPerFile;
  lock.lock();
  for (const auto& [id, earlier] : pending) unsynced_.erase(id);
  return pending.rbegin()->first;
}

void ImageFiles::release(std::uint64_t id) {
  const std::lock_guard lock(mutex_);
  unsynced_.erase(id);
  released_.insert(id);
}

std::set<std::uint64_t> ImageFiles::released() const {
  const std::lock_guard lock(mutex_);
  return released_;
}

void ImageFiles::remove(const std::set<std::uint64_t>& ids) {
  for (const std::uint64_t id : ids) {
    std::error_code error;  // The next start removes what is left.
    fs::remove(path_of(id), error);
    const std::lock_guard lock(mutex_);
    released_.erase(id);
  }
}

Status ImageFiles::copy_to(const fs::path& store_folder) const {
  HYPS_TRY(const auto all, ids());
  if (all.empty()) return {};
  const fs::path target = store_folder / kImagesFolder;
  HYPS_CHECK(create_folder(target));
  for (const std::uint64_t id : all) {
    const fs::path copy = target / path_of(id).filename();
    std::error_code error;
    fs::create_hard_link(path_of(id), copy, error);
    if (error) fs::copy_file(path_of(id), copy, error);
    if (error && error != std::errc::no_such_file_or_directory) return io_error(copy, error);
    HYPS_CHECK(sync_file(copy));
  }
  return sync_folder(target);
}

}  // namespace hyps::store

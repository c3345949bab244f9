#include "common/cluster/store/log_sync.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <system_error>
#include <vector>

namespace hyps::store {
namespace {

namespace fs = std::filesystem;

Status sync_path(const fs::path& file, int (*sync)(int)) {
  const int fd = ::open(file.c_str(), O_RDONLY | O_CLOEXEC);
  const int error = fd >= 0 && sync(fd) == 0 ? 0 : errno;
  if (fd >= 0) ::close(fd);
  if (error == 0 || error == ENOENT) return {};
  return Error{ErrorKind::io, file.string() + ": " + std::generic_category().message(error)};
}

Result<std::vector<fs::path>> logs_in(const fs::path& folder) {
  std::vector<fs::path> logs;
  std::error_code error;
  for (fs::directory_iterator file(folder, error); !error && file != fs::directory_iterator();
       file.increment(error)) {
    if (file->path().extension() == ".log") logs.push_back(file->path());
  }
  if (error) return Error{ErrorKind::io, error.message()};
  return logs;
}

}  // namespace

Status sync_file(const fs::path& file) { return sync_path(file, ::fdatasync); }
Status sync_folder(const fs::path& folder) { return sync_path(folder, ::fsync); }

Status LogSync::sync() {
  const std::lock_guard lock(mutex_);
  if (has_failed_) return Error{ErrorKind::io, "an earlier sync failed"};
  Status status = sync_logs();
  has_failed_ = !status;
  return status;
}

// RocksDB deletes a log only after its contents are in a synced table.
Status LogSync::sync_logs() {
  HYPS_TRY(const auto logs, logs_in(folder_));
  std::uint64_t newest = newest_;
  for (const fs::path& log : logs) {
    const std::uint64_t number = std::strtoull(log.filename().c_str(), nullptr, 10);
    if (number >= newest_) HYPS_CHECK(sync_file(log));
    newest = std::max(newest, number);
  }
  if (newest != newest_) HYPS_CHECK(sync_folder(folder_));
  newest_ = newest;
  return {};
}

std::int64_t LogSync::bytes() const {
  const auto logs = logs_in(folder_);
  if (!logs) return 0;
  std::int64_t bytes = 0;
  for (const fs::path& log : *logs) {
    std::error_code deleted;
    const auto size = fs::file_size(log, deleted);
    if (!deleted) bytes += static_cast<std::int64_t>(size);
  }
  return bytes;
}

}  // namespace hyps::store

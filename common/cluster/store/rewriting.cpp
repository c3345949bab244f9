#include "common/cluster/store/rewriting.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <string>
#include <system_error>
#include <vector>

#include "common/cluster/store/encryption.hpp"
#include "common/cluster/store/image_files.hpp"
#include "common/cluster/store/store.hpp"

namespace hyps::store {

namespace fs = std::filesystem;

namespace {

constexpr const char* kUnfinished = ".rewriting";
constexpr const char* kFirstFile = "CURRENT";  // without which nobody opens the others

// Others' files may lie in the folder, a key among them.
bool is_of_database(const fs::path& file) {
  const std::string name = file.filename().string();
  const std::string extension = file.extension().string();
  return name == kFirstFile || name == "IDENTITY" || name.starts_with("MANIFEST-") ||
         name.starts_with("OPTIONS-") || name == "LOG" || name.starts_with("LOG.") ||
         extension == ".log" || extension == ".sst" || extension == ".blob" ||
         extension == ".dbtmp" || extension == kImageExtension;
}

struct Files {
  std::vector<fs::path> paths;
  std::int64_t bytes = 0;
  std::int64_t room = 0;  // that it takes to rewrite them
};

std::vector<fs::directory_entry> entries_of(const std::vector<fs::path>& folders,
                                            std::error_code& error) {
  std::vector<fs::directory_entry> entries;
  for (const fs::path& folder : folders) {
    if (error || !fs::exists(folder, error)) continue;
    for (fs::directory_iterator at(folder, error), end; !error && at != end; at.increment(error))
      entries.push_back(*at);
  }
  return entries;
}

// Those that are not as wanted. Removes what an interrupted rewriting has left.
Files find_files(const std::vector<fs::path>& folders, bool to_encrypted, std::error_code& error) {
  Files files;
  std::int64_t largest = 0;
  for (const fs::directory_entry& entry : entries_of(folders, error)) {
    if (error) break;
    const fs::path& file = entry.path();
    if (file.extension() == kUnfinished && is_of_database(file.stem())) {
      fs::remove(file, error);
      continue;
    }
    if (is_of_database(file) && has_torn_header(file)) fs::resize_file(file, 0, error);
    if (error) break;
    if (!is_of_database(file) || is_encrypted_file(file) == to_encrypted) continue;
    const auto size = static_cast<std::int64_t>(entry.file_size(error));
    if (error) break;
    files.paths.push_back(file);
    files.bytes += size;
    // The old form of a file that a backup has too stays.
    if (entry.hard_link_count(error) > 1) {
      files.room += size;
    } else {
      largest = std::max(largest, size);
    }
  }
  files.room += largest;
  // The first file is encrypted as long as any other is.
  std::partition(files.paths.begin(), files.paths.end(), [&](const fs::path& file) {
    return (file.filename() == kFirstFile) == to_encrypted;
  });
  return files;
}

rocksdb::Status copy(const fs::path& file, rocksdb::Env& from, const fs::path& target,
                     rocksdb::Env& to) {
  constexpr std::size_t kPieceBytes = 1U << 20U;
  const rocksdb::EnvOptions options;
  std::unique_ptr<rocksdb::SequentialFile> source;
  std::unique_ptr<rocksdb::WritableFile> sink;
  rocksdb::Status status = from.NewSequentialFile(file.string(), &source, options);
  if (status.ok()) status = to.NewWritableFile(target.string(), &sink, options);
  std::string piece(kPieceBytes, '\0');
  while (status.ok()) {
    rocksdb::Slice read;
    status = source->Read(piece.size(), &read, piece.data());
    if (!status.ok() || read.empty()) break;
    status = sink->Append(read);
  }
  if (status.ok()) status = sink->Sync();
  if (status.ok()) status = sink->Close();
  return status;
}

rocksdb::Status replace(const fs::path& file, rocksdb::Env& from, rocksdb::Env& to) {
  const fs::path unfinished = file.string() + kUnfinished;
  rocksdb::Status status = copy(file, from, unfinished, to);
  if (status.ok()) status = to.RenameFile(unfinished.string(), file.string());
  std::unique_ptr<rocksdb::Directory> folder;
  if (status.ok()) status = to.NewDirectory(file.parent_path().string(), &folder);
  return status.ok() ? folder->Fsync() : status;
}

Error cannot_rewrite(const fs::path& folder, const std::string& why) {
  return {ErrorKind::io, "cannot rewrite the store " + folder.string() + ": " + why};
}

Status rewrite_locked(const std::vector<fs::path>& folders, rocksdb::Env& encrypted,
                      bool to_encrypted, const std::function<void(std::int64_t)>& begins) {
  std::error_code error;
  const fs::path& folder = folders.front();
  const Files files = find_files(folders, to_encrypted, error);
  const auto space = error ? fs::space_info{} : fs::space(folder, error);
  if (error) return cannot_rewrite(folder, error.message());
  if (files.paths.empty()) return {};
  constexpr std::int64_t kMega = 1 << 20;
  const std::int64_t room = files.room + kMega;
  const auto available = static_cast<std::int64_t>(space.available);
  if (available < room) {
    return Error{
        ErrorKind::overloaded,
        fmt::format(
            "rewriting the store {} as {} needs {} MB of disk space, but only {} MB are free",
            folder.string(), to_encrypted ? "encrypted" : "plaintext", room / kMega + 1,
            available / kMega)};
  }
  if (begins) begins(files.bytes);
  rocksdb::Env& readable = *rocksdb::Env::Default();
  for (const fs::path& file : files.paths) {
    const auto status =
        to_encrypted ? replace(file, readable, encrypted) : replace(file, encrypted, readable);
    if (!status.ok()) return cannot_rewrite(folder, status.ToString());
  }
  return {};
}

}  // namespace

bool is_encrypted(const fs::path& folder) { return is_encrypted_file(folder / kFirstFile); }

Status rewrite(const fs::path& folder, rocksdb::Env& encrypted, bool to_encrypted,
               const std::function<void(std::int64_t)>& begins) {
  const fs::path first = folder / kFirstFile;
  std::error_code error;
  if (!fs::exists(first, error)) return {};
  if (has_torn_header(first)) {
    return Error{ErrorKind::corrupt,
                 first.string() + " is truncated; restore the store from a backup"};
  }
  std::unique_ptr<rocksdb::SequentialFile> opened;
  if (is_encrypted_file(first) &&
      !encrypted.NewSequentialFile(first.string(), &opened, rocksdb::EnvOptions()).ok()) {
    return invalid("the store " + folder.string() + " is encrypted with another key");
  }
  rocksdb::FileLock* lock = nullptr;
  const auto locked = encrypted.LockFile((folder / "LOCK").string(), &lock);
  if (!locked.ok()) return cannot_rewrite(folder, locked.ToString());
  Status status = rewrite_locked({folder, folder / kImagesFolder}, encrypted, to_encrypted, begins);
  (void)encrypted.UnlockFile(lock);
  return status;
}

Status repair_headers(const fs::path& folder, rocksdb::Env& encrypted) {
  return rewrite_locked({folder}, encrypted, /*to_encrypted=*/true, {});
}

}  // namespace hyps::store

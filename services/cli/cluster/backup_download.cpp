#include "services/cli/cluster/backup_download.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <map>
#include <system_error>

#include "common/api/replies/codec.hpp"
#include "common/base/descriptor.hpp"
#include "common/base/private_folder.hpp"
#include "services/cli/local/scratch_folder.hpp"
#include "services/cli/output/progress.hpp"

namespace hyps::cli {

namespace fs = std::filesystem;

namespace {

struct BackupFile : reply::Base {
  std::string name{}, digest{};
  std::uint64_t bytes = 0;
  HYPS_KEYS(name, digest, bytes)
};

Result<std::vector<protocol::FileRef>> backup_files_in(const nlohmann::json& reply) {
  HYPS_TRY(const auto listed, reply::read<std::vector<BackupFile>>(reply, "files"));
  std::vector<protocol::FileRef> files;
  for (const BackupFile& file : listed) {
    const auto digest = Digest::from_hex(file.digest);
    const fs::path name = file.name;
    if (!digest || name.is_absolute() || std::ranges::count(name, fs::path("..")) > 0) {
      return Error{ErrorKind::corrupt, "the hub's list of the backup's files is malformed"};
    }
    files.push_back({file.name, file.bytes, *digest});
  }
  return files;
}

// Moves the files from `fetched`, where their digests name them, to their names in `folder`.
void name_backup_files(const std::vector<protocol::FileRef>& files, const fs::path& fetched,
                       const fs::path& folder) {
  std::map<Digest, fs::path> moved;
  for (const protocol::FileRef& file : files) {
    const fs::path path = folder / file.name;
    fs::create_directories(path.parent_path());
    if (const auto [first, is_new] = moved.try_emplace(file.digest, path); is_new) {
      fs::rename(fetched / file.digest.hex(), path);
    } else {
      fs::copy_file(first->second, path);
    }
    std::error_code ignored;  // A USB stick may have no modes.
    fs::permissions(path, fs::perms::owner_read | fs::perms::owner_write, ignored);
  }
}

void sync_disk_of(const fs::path& folder) {
  const Descriptor opened(::open(folder.c_str(), O_RDONLY | O_CLOEXEC));
  if (::syncfs(opened.number()) != 0) throw std::system_error(errno, std::generic_category());
}

}  // namespace

Result<std::string> download_backup(client::Client& client, const nlohmann::json& reply,
                                    const fs::path& folder) try {
  HYPS_TRY(const auto files, backup_files_in(reply));
  fs::path target = fs::weakly_canonical(fs::absolute(folder));
  if (!target.has_filename()) target = target.parent_path();
  if (fs::exists(fs::symlink_status(target)) &&
      !(fs::is_directory(target) && fs::is_empty(target))) {
    return invalid(
        target.string() +
        " already exists and is not an empty folder; choose another name for the backup");
  }
  fs::create_directories(target.parent_path());
  const ScratchFolder scratch((target.parent_path() / ".hyps-backup").string());
  Progress progress("saving");
  HYPS_CHECK(client.fetch(files, scratch.path(), [&](std::uint64_t done, std::uint64_t total) {
    progress.show(done, total);
  }));
  const fs::path whole = scratch.path() / "backup";
  name_backup_files(files, scratch.path(), whole);
  make_private(whole);
  sync_disk_of(whole);
  fs::rename(whole, target);  // It can replace only an empty folder.
  sync_disk_of(target);
  return target.string();
} catch (const std::system_error& error) {
  return Error{ErrorKind::io,
               "cannot save the backup in " + folder.string() + ": " + error.code().message()};
}

}  // namespace hyps::cli

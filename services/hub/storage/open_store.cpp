#include "services/hub/storage/open_store.hpp"

#include <filesystem>
#include <string>
#include <system_error>
#include <thread>
#include <vector>

#include "common/base/file.hpp"
#include "common/base/private_folder.hpp"
#include "common/base/time.hpp"
#include "common/cluster/runtime/log.hpp"
#include "common/cluster/store/buffered_store.hpp"
#include "services/hub/storage/outgoing_backup.hpp"

namespace hyps::hub {

namespace fs = std::filesystem;

namespace {

Result<std::string> read_key(const fs::path& file) {
  constexpr std::size_t kMostBytes = 4096;
  const auto key = read_file(file, kMostBytes);
  if (!key.ok()) return key.error().about("store_key_file");
  if (key->size() != store::kKeyBytes) {
    return invalid("store_key_file: " + file.string() + " has " + std::to_string(key->size()) +
                   " bytes, but a key must have " + std::to_string(store::kKeyBytes));
  }
  return std::string(key->text());
}

void warn_if_readable(const fs::path& file) {
  std::error_code error;
  const auto mode = fs::status(file, error).permissions();
  if ((mode & fs::perms::others_all) != fs::perms::none) {
    runtime::log_warn("store.key_readable", {{"why", "everybody on this machine may read it"},
                                             {"do", "chmod o= " + file.string()}});
  }
}

// Earlier releases left the copies beside the store, and the backups, to the umask.
void close_to_other_users(const Config& config) {
  std::error_code error;
  const fs::path data = fs::canonical(config.data_folder, error);
  std::vector<fs::path> folders{data, config.data_folder + ".damaged", backup_folder(config)};
  for (fs::directory_iterator at(data.parent_path(), error), end; !error && at != end;
       at.increment(error)) {
    if (at->path().native().starts_with(data.native() + ".old-")) folders.push_back(at->path());
  }
  for (const fs::path& folder : folders) {
    if (make_private(folder)) continue;
    runtime::log_warn(
        "store.folder_readable",
        {{"folder", folder.string()}, {"do", "use a folder that belongs to the hub's user alone"}});
  }
}

// Copies of the store from before it was encrypted are not touched, but told.
void tell_readable_copies(const Config& config) {
  constexpr int kDeepest = 3;  // of names such as 2026/12/monday
  const auto tell = [](const fs::path& folder) {
    runtime::log_warn(
        "store.copy_readable",
        {{"folder", folder.string()}, {"why", "it was written before the store was encrypted"}});
  };
  const auto is_readable = [](const fs::path& folder) {
    std::error_code error;
    return fs::exists(folder / "CURRENT", error) && !store::is_encrypted(folder);
  };
  const fs::path damaged = config.data_folder + ".damaged";
  if (is_readable(damaged)) tell(damaged);
  std::error_code error;
  fs::recursive_directory_iterator at(backup_folder(config), error);
  for (; !error && at != fs::recursive_directory_iterator(); at.increment(error)) {
    if (at.depth() == kDeepest - 1) at.disable_recursion_pending();
    if (at->is_directory(error) && is_readable(at->path())) tell(at->path());
  }
}

}  // namespace

Result<std::string> read_store_key(const Config& config) {
  return config.store_key_file.empty() ? std::string() : read_key(config.store_key_file);
}

Result<std::shared_ptr<store::Store>> open_store(const Config& config,
                                                 const std::atomic<bool>& stopped) {
  constexpr Milliseconds kLook{1000};
  store::Encryption encryption;
  encryption.is_wanted = config.store_encrypted;
  encryption.rewrites = [&](std::int64_t bytes) {
    runtime::log_info("store.rewriting", {{"folder", config.data_folder},
                                          {"to", config.store_encrypted ? "encrypted" : "readable"},
                                          {"bytes", std::to_string(bytes)}});
  };
  HYPS_TRY(encryption.key, read_store_key(config));
  if (!encryption.key.empty()) warn_if_readable(config.store_key_file);
  for (bool is_told = false; !stopped.load(); is_told = true) {
    auto store = store::open_rocksdb(config.data_folder, encryption,
                                     Milliseconds(config.checkpoint_sync_ms));
    if (store.ok()) {
      std::error_code ignored;  // The next backup tries again.
      fs::remove_all(outgoing_backup_folder(config), ignored);
      close_to_other_users(config);
      if (!encryption.key.empty() && encryption.is_wanted) tell_readable_copies(config);
      return store::make_buffered_store(std::move(*store));
    }
    if (store.error().kind != ErrorKind::overloaded) return store.error();
    if (!is_told) runtime::log_error("hub.waits", {{"why", store.error().message}});
    std::this_thread::sleep_for(kLook);
  }
  return std::shared_ptr<store::Store>();
}

}  // namespace hyps::hub

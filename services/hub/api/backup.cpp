#include "services/hub/api/backup.hpp"

#include <algorithm>

#include "common/base/json_text.hpp"

namespace hyps::hub {

namespace {

constexpr std::size_t kMaxNameBytes = 200;

// Names joined by '/': none of them is empty or begins with a dot, so it leads nowhere but down.
bool leads_down(std::string_view name) {
  if (name.size() > kMaxNameBytes) return false;
  for (;;) {
    const std::size_t slash = name.find('/');
    if (!is_valid_name(std::string(name.substr(0, slash)))) return false;
    if (slash == std::string_view::npos) return true;
    name.remove_prefix(slash + 1);
  }
}

}  // namespace

void Backups::reply() {
  const Result<std::string>& folder = *folder_;
  if (!folder.ok()) return io_.refuse(peer_, backup_.request, folder.error());
  JsonText told;
  told.open('{').key("backup").add(backup_.name).key("folder").add(*folder).close('}');
  io_.send(peer_, protocol::Reply{backup_.request, told.take()});
}

void Backups::begin(const Peer& peer, const protocol::Backup& backup) {
  // The same request again, because its answer is late or was lost.
  if (peer_ == peer && backup_.request == backup.request) return folder_ ? reply() : void();
  if (!folder_) {
    return io_.refuse(peer, backup.request,
                      {ErrorKind::overloaded, "the backup " + backup_.name +
                                                  " is being written; try again when it is done"});
  }
  if (!leads_down(backup.name)) {
    return io_.refuse(peer, backup.request,
                      invalid("'" + backup.name +
                              "' is not a valid backup name: use a folder below the "
                              "hub's backup_folder, such as monday or 2026/monday"));
  }
  peer_ = peer;
  backup_ = backup;
  folder_.reset();
  io_.log(Log::Level::info, "backup.begun", {{"backup", backup.name}});
  io_.emit(WriteBackup{backup.name});
}

void Backups::complete(const BackupWritten& event) {
  folder_ = event.folder;
  if (event.folder.ok()) {
    io_.log(Log::Level::info, "backup.written", {{"folder", *event.folder}});
  } else {
    io_.log(Log::Level::error, "backup.failed", {{"error", event.folder.error().message}});
  }
  reply();
}

void Backups::note_restore(const ClientRecords& records, Milliseconds now) {
  std::string names;
  for (const auto& [key, value] : records.all()) {
    if (ClientRecords::is_credential(key)) names += (names.empty() ? "" : ", ") + key;
  }
  if (names.empty()) return;
  std::ranges::replace(names, '/', ' ');
  io_.log(Log::Level::warn, "backup.restored", {{"credentials", names}});
  restored_at_ = now;
  restore_warning_ = "A backup was restored, with these credentials as they were then: " + names +
                     ". If you have removed or changed one since, do so again.";
}

}  // namespace hyps::hub

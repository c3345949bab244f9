#include "services/hub/api/backup.hpp"

#include <algorithm>

#include "common/base/json_text.hpp"
#include "services/hub/api/operators.hpp"

namespace hyps::hub {

namespace {

constexpr std::size_t kMaxNameBytes = 200;
// A client gives up sooner than this.
constexpr Milliseconds kOutgoingBackupStays{60'000};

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

std::string backup_reply(const std::string& name, const BackupWritten& written) {
  JsonText text;
  text.open('{');
  if (!name.empty()) {
    return text.key("backup").add(name).key("folder").add(*written.folder).close('}').take();
  }
  text.key("files").open('[');
  for (const protocol::FileRef& file : written.files) {
    text.open('{').key("name").add(file.name).key("bytes").add(file.bytes);
    text.key("digest").add(file.digest.hex()).close('}');
  }
  return text.close(']').close('}').take();
}

}  // namespace

void Backups::reply() {
  if (!reply_.ok()) return io_.refuse(peer_, backup_.request, reply_.error());
  io_.send(peer_, protocol::Reply{backup_.request, *reply_});
}

void Backups::begin(const FromPeer& from, const protocol::Backup& backup) {
  const Peer& peer = from.peer;
  if (activity_ == Activity::dropping) return;  // The client repeats its request.
  // The same request again, because its answer is late or was lost.
  if (peer_ == peer && backup_.request == backup.request) {
    return activity_ == Activity::idle ? reply() : void();
  }
  if (activity_ == Activity::writing) {
    return io_.refuse(
        peer, backup.request,
        {ErrorKind::overloaded, "another backup is being written; try again when it is done"});
  }
  const std::string name = state_.config.backup_folder.empty() ? "" : backup.name;
  if (name.empty()) {
    const Status allowed = check_operator(state_, from);
    if (!allowed) return io_.refuse(peer, backup.request, allowed.error());
    outgoing_.reset();
  } else if (!leads_down(name)) {
    return io_.refuse(peer, backup.request,
                      invalid("'" + name +
                              "' is not a valid backup name: use a folder below the "
                              "hub's backup_folder, such as monday or 2026/monday"));
  }
  peer_ = peer;
  backup_ = {backup.request, name};
  activity_ = Activity::writing;
  io_.log(Log::Level::info, "backup.begun", {{"backup", name}, {"for", peer.id}});
  io_.emit(WriteBackup{name});
}

void Backups::complete(const BackupWritten& event) {
  if (std::exchange(activity_, Activity::idle) == Activity::dropping) return;
  if (!event.folder.ok()) {
    io_.log(Log::Level::error, "backup.failed", {{"error", event.folder.error().message}});
    reply_ = event.folder.error();
    return reply();
  }
  io_.log(Log::Level::info, "backup.written", {{"folder", *event.folder}});
  if (backup_.name.empty()) {
    outgoing_ = Outgoing{peer_, {}, state_.now.steady};
    for (const protocol::FileRef& file : event.files) outgoing_->names[file.digest] = file.name;
  }
  reply_ = backup_reply(backup_.name, event);
  reply();
}

bool Backups::send_part(const FromPeer& from, const protocol::PartGet& get) {
  if (!outgoing_ || outgoing_->peer != from.peer || !check_operator(state_, from)) return false;
  const auto name = outgoing_->names.find(get.file);
  if (name == outgoing_->names.end()) return false;
  outgoing_->used = state_.now.steady;
  io_.emit(SendPart{from.peer, get.file, get.offset, name->second});
  return true;
}

void Backups::tick() {
  if (!outgoing_ || activity_ != Activity::idle) return;
  if (state_.now.steady - outgoing_->used < kOutgoingBackupStays) return;
  outgoing_.reset();
  activity_ = Activity::dropping;
  io_.emit(DropOutgoingBackup{});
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

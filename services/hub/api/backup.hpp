// Backups, asked for by clients.
#pragma once

#include "services/hub/api/client_records.hpp"
#include "services/hub/state/state.hpp"

namespace hyps::hub {

class Backups {
 public:
  Backups(const State& state, Io& io) : state_(state), io_(io) {}

  void begin(const FromPeer& from, const protocol::Backup& backup);
  void complete(const BackupWritten& event);
  // Returns false unless the part belongs to the backup that its sender is downloading.
  bool send_part(const FromPeer& from, const protocol::PartGet& get);
  // Deletes an outgoing backup that is no longer being downloaded.
  void tick();

  // The hub has started from a backup, whose logins and API keys may have been removed since.
  void note_restore(const ClientRecords& records, Milliseconds now);
  // It names them for a day, and is empty otherwise.
  [[nodiscard]] std::string restore_warning(Milliseconds now) const {
    return now - restored_at_ < std::chrono::hours(24) ? restore_warning_ : "";
  }

 private:
  enum class Activity { idle, writing, dropping };
  struct Outgoing {
    Peer peer;
    std::map<Digest, std::string> names;
    Milliseconds used{0};
  };

  void reply();

  const State& state_;
  Io& io_;
  Activity activity_ = Activity::idle;
  // The latest request. Its outcome is sent again if the request is repeated.
  Peer peer_;
  protocol::Backup backup_;  // The name is empty if the backup is outgoing.
  Result<std::string> reply_ = std::string();
  std::optional<Outgoing> outgoing_;
  std::string restore_warning_;
  Milliseconds restored_at_{0};
};

}  // namespace hyps::hub

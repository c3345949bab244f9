// Backups, asked for by clients.
#pragma once

#include "services/hub/api/client_records.hpp"
#include "services/hub/state/io.hpp"

namespace hyps::hub {

class Backups {
 public:
  explicit Backups(Io& io) : io_(io) {}

  void begin(const Peer& peer, const protocol::Backup& backup);
  void complete(const BackupWritten& event);

  // The hub has started from a backup, whose logins and API keys may have been removed since.
  void note_restore(const ClientRecords& records, Milliseconds now);
  // It names them for a day, and is empty otherwise.
  [[nodiscard]] std::string restore_warning(Milliseconds now) const {
    return now - restored_at_ < std::chrono::hours(24) ? restore_warning_ : "";
  }

 private:
  void reply();

  Io& io_;
  // The latest request. Its outcome is sent again if the request is repeated.
  Peer peer_;
  protocol::Backup backup_;
  std::optional<Result<std::string>> folder_ =
      Result<std::string>(std::string());  // Empty while it runs.
  std::string restore_warning_;
  Milliseconds restored_at_{0};
};

}  // namespace hyps::hub

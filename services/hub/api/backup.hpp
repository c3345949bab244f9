// Backups, asked for by clients.
#pragma once

#include "services/hub/state/io.hpp"

namespace hyps::hub {

class Backups {
 public:
  explicit Backups(Io& io) : io_(io) {}

  void begin(const Peer& peer, const protocol::Backup& backup);
  void complete(const BackupWritten& event);

 private:
  void reply();

  Io& io_;
  // The latest request. Its outcome is sent again if the request is repeated.
  Peer peer_;
  protocol::Backup backup_;
  std::optional<Result<std::string>> folder_ =
      Result<std::string>(std::string());  // Empty while it runs.
};

}  // namespace hyps::hub

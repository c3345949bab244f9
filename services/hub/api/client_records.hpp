// Opaque records that clients keep in the hub. They may hold secrets, so only clients that may send
// commands can read them; hyps/query does not offer them.
#pragma once

#include "common/protocol/client.hpp"
#include "services/hub/state/io.hpp"

namespace hyps::hub {

class ClientRecords {
 public:
  using Records = std::map<std::string, std::string>;
  explicit ClientRecords(Io& io) : io_(io) {}

  void restore(Records records) { records_ = std::move(records); }
  void put(const Peer& peer, const protocol::PutRecord& put);
  [[nodiscard]] const Records& all() const { return records_; }

 private:
  Io& io_;
  Records records_;
};

}  // namespace hyps::hub

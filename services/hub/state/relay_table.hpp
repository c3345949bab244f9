// RelayTable: feature maps that are forwarded while they arrive, until their task is dispatched.
#pragma once

#include <optional>
#include <set>
#include <string>

#include "common/messaging/stream.hpp"
#include "services/hub/state/table.hpp"

namespace hyps::hub {

// A result that is forwarded while it arrives (relays.hpp).
struct Relay {
  WorkerId sender;
  std::uint64_t stream = 0;  // the sender's number
  protocol::TaskKey from;    // whose result it is
  Epoch from_epoch = 0;
  std::string tensor;
  std::uint64_t bytes = 0;  // announced
  WorkerId to;
  std::uint64_t incarnation = 0;  // of that worker
  protocol::TaskKey task;         // whose input it is to be
  Epoch epoch = 0;
  std::optional<Milliseconds> arrived;  // here, and whole
  Digest digest;                        // from then on
  bool stays = false;                   // the taker has made it, and keeps it: nothing is sent
};

class RelayTable : public Table<std::uint64_t, Relay> {
 public:
  // The memory that the bus holds for relays, including those that have been removed here.
  [[nodiscard]] std::uint64_t held_bytes() const {
    std::uint64_t bytes = 0;
    for (const auto& [id, size] : held_) bytes += size;
    return bytes;
  }
  // The other tasks whose inputs are being relayed to the worker. Each takes a credit.
  [[nodiscard]] std::set<protocol::TaskKey> expected_tasks(const WorkerId& worker,
                                                           const protocol::TaskKey& except) const {
    std::set<protocol::TaskKey> tasks;
    for (const auto& [id, relay] : rows_) {
      if (relay.to == worker && relay.task != except) tasks.insert(relay.task);
    }
    return tasks;
  }

  std::uint64_t add(Relay relay) {
    if (!relay.stays) held_[next_id_] = relay.bytes;
    rows_[next_id_] = std::move(relay);
    return next_id_++;
  }
  void mark_arrived(const WorkerId& sender, const bus::Arrival& arrival, Milliseconds now) {
    for (auto& [id, relay] : rows_) {
      if (relay.sender != sender || relay.stream != arrival.stream) continue;
      relay.arrived = now;
      relay.digest = arrival.digest;
    }
  }
  void release_memory(std::uint64_t id) { held_.erase(id); }
  bool remove(std::uint64_t id) { return rows_.erase(id) > 0; }
  using Table::remove_if;
  void clear() {
    rows_.clear();
    held_.clear();
  }

 private:
  std::uint64_t next_id_ = 1;
  std::map<std::uint64_t, std::uint64_t> held_;
};

}  // namespace hyps::hub

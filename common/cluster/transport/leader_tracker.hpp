// Watches the brokers of the other control nodes, and tells a client's bus and heartbeat channel
// where to connect. It is thread-safe. With a single hub, it has no thread and no connection.
#pragma once

#include <filesystem>
#include <map>
#include <memory>
#include <mutex>

#include "common/cluster/transport/broker_choice.hpp"
#include "common/cluster/transport/pulse.hpp"

namespace hyps::bus {

class LeaderTracker {
 public:
  // The addresses are remembered in `memory_folder`, unless that is empty.
  LeaderTracker(MqttOptions options, const std::vector<Address>& fallbacks,
                const std::filesystem::path& memory_folder);

  [[nodiscard]] Address broker() const;
  [[nodiscard]] std::string refusal() const;  // That of the current broker's hub.
  [[nodiscard]] bool expects_leader() const;
  void receive(const Address& from, std::string_view payload);
  void note_unreachable();
  // Opens and closes the watching connections, and returns the broker, which is then not watched: a
  // secured broker allows one connection per certificate. Only the bus's thread calls this.
  Address update();

 private:
  const MqttOptions options_;
  const std::filesystem::path memory_;
  Announcement remembered_;
  mutable std::mutex mutex_;  // Guards choice_.
  BrokerChoice choice_;
  std::map<Address, std::unique_ptr<Pulse>> watchers_;  // Their threads use the above.
};

// The folder in which this user's programs remember the control nodes of each broker.
std::filesystem::path control_nodes_folder();

}  // namespace hyps::bus

// Decides from the hubs' announcements which broker a client uses. It is pure.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "common/cluster/transport/announcement.hpp"

namespace hyps::bus {

class BrokerChoice {
 public:
  // Several given addresses replace the announced ones, which may be unreachable behind NAT.
  // REQUIRES: `given` is not empty.
  explicit BrokerChoice(std::vector<Address> given, const Announcement& remembered = {});

  void receive(const Address& from, const Announcement& announcement);
  // Moves to a node that can at least explain why there is no leader, if there is one.
  void note_unreachable();

  [[nodiscard]] const Address& broker() const { return broker_; }
  [[nodiscard]] std::vector<Address> other_brokers() const;
  [[nodiscard]] std::string refusal() const { return current_.refusal(); }
  // True if a control node has answered, and sees nothing that would prevent an election.
  [[nodiscard]] bool expects_leader() const;
  // The cluster's ID and addresses, which a restarted client needs.
  [[nodiscard]] const Announcement& directory() const { return directory_; }

 private:
  void adopt(const Announcement& announcement);
  void move_to_other(bool (*is_wanted)(const Announcement&));

  std::vector<Address> given_;
  Address broker_;
  Announcement current_;  // From broker_.
  Announcement directory_;
  std::int64_t term_ = 0;                   // The highest that any node has announced.
  std::map<Address, Announcement> others_;  // The latest from each watched broker.
};

}  // namespace hyps::bus

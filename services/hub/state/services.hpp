// Services: what the hub has heard of managers and voters since it connected to the broker.
#pragma once

#include <array>

#include "common/base/time.hpp"
#include "common/cluster/messaging/topics.hpp"

namespace hyps::hub {

// All services reconnect within this time after the hub or the broker has returned.
inline constexpr Milliseconds kTimeToReconnect{15'000};

class Services {
 public:
  static constexpr std::array kRoles{bus::Role::manager, bus::Role::voter};

  struct Presence {
    bool was_seen = false;  // By this process.
    bool is_heard = false;  // On this connection.
    bool has_stopped_orderly = false;
  };

  void on_connected(Milliseconds now) {
    connected_at_ = now;
    manager_.is_heard = voter_.is_heard = false;
  }
  // These two ignore other roles.
  void on_message(bus::Role role) {
    if (Presence* presence = find(role)) *presence = {.was_seen = true, .is_heard = true};
  }
  void on_offline(bus::Role role, bool is_orderly) {
    if (Presence* presence = find(role)) presence->has_stopped_orderly = is_orderly;
  }

  [[nodiscard]] const Presence& of(bus::Role role) const {
    return role == bus::Role::manager ? manager_ : voter_;
  }
  // A service that has died together with the broker has left no last will.
  [[nodiscard]] bool is_missing(bus::Role role, bool is_registered, Milliseconds now) const {
    return of(role).is_heard ? !is_registered : now - connected_at_ > kTimeToReconnect;
  }

 private:
  Presence* find(bus::Role role) {
    if (role == bus::Role::manager) return &manager_;
    return role == bus::Role::voter ? &voter_ : nullptr;
  }

  Presence manager_;
  Presence voter_;
  Milliseconds connected_at_{0};
};

}  // namespace hyps::hub

// Decides when a hub leads. etcd elects, and the hub beside etcd's leader serves. It is pure.
#pragma once

#include <string>
#include <utility>

#include "common/base/time.hpp"

namespace hyps::control {

class Election {
 public:
  enum class Leader { unknown, none, self, other };  // According to this node's etcd member.
  struct Observation {
    Leader leader = Leader::unknown;
    bool other_is_healthy = false;  // The hub beside that leader serves, or is about to.
    bool can_serve = false;         // This node's broker is reachable.
    std::string other = {};         // That leader's identity.
    bool other_is_full = false;     // It serves, but its disk has no space for durable jobs.
    bool has_space = false;         // This node's disk has space for durable jobs.
  };
  struct Decision {
    bool leads = false;
    bool takes_over = false;  // This node asks etcd's leader to hand over to it.
    bool lacks_quorum = false;
  };

  static constexpr Milliseconds kLeaderTimeout{2000};
  static constexpr Milliseconds kQuorumTimeout{5000};

  explicit Election(Milliseconds now) : leader_seen_(now), healthy_seen_(now) {}

  Decision step(const Observation& seen, Milliseconds now) {
    if (seen.leader == Leader::self || seen.leader == Leader::other) leader_seen_ = now;
    // A busy etcd may miss a request. Fencing keeps it safe to continue meanwhile.
    leads_ = seen.leader == Leader::self ||
             (leads_ && seen.leader == Leader::unknown && now - leader_seen_ < kQuorumTimeout);
    // A new leader does not inherit the silence of its predecessor.
    const bool is_new = std::exchange(other_, seen.other) != seen.other;
    const bool is_adequate = seen.other_is_healthy || (seen.other_is_full && !seen.has_space);
    if (seen.leader != Leader::other || is_adequate || is_new) healthy_seen_ = now;
    const bool takes_over = seen.can_serve && now - healthy_seen_ >= kLeaderTimeout;
    if (takes_over) healthy_seen_ = now;
    return {leads_, takes_over, now - leader_seen_ >= kQuorumTimeout};
  }

 private:
  Milliseconds leader_seen_;
  Milliseconds healthy_seen_;
  std::string other_;
  bool leads_ = false;
};

}  // namespace hyps::control

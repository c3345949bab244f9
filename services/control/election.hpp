// Decides when a hub leads. etcd elects, and the hub beside etcd's leader serves. It is pure.
#pragma once

#include <string>
#include <utility>

#include "common/base/time.hpp"

namespace hyps::control {

// What keeps a hub from serving some of its work.
struct Shortages {
  bool space = false;
  bool manager = false;
  bool voter = false;

  [[nodiscard]] bool any() const { return space || manager || voter; }
  // Such as "space voter".
  [[nodiscard]] std::string text() const {
    std::string all =
        std::string(space ? " space" : "") + (manager ? " manager" : "") + (voter ? " voter" : "");
    return all.erase(0, 1);
  }
  static Shortages parse(const std::string& text) {
    const auto has = [&](const char* word) { return text.find(word) != std::string::npos; };
    return {has("space"), has("manager"), has("voter")};
  }
};

class Election {
 public:
  enum class Leader { unknown, none, self, other };  // According to this node's etcd member.
  struct Observation {
    Leader leader = Leader::unknown;
    bool other_is_healthy = false;  // The hub beside that leader serves, or is about to.
    bool can_serve = false;         // This node's broker is reachable.
    std::string other = {};         // That leader's identity.
    Shortages other_lacks = {};     // It serves, but not completely.
    Shortages lacks = {};           // Of this node.
  };
  struct Decision {
    bool leads = false;
    bool takes_over = false;  // This node asks etcd's leader to hand over to it.
    bool lacks_quorum = false;
  };

  static constexpr Milliseconds kLeaderTimeout{2000};
  static constexpr Milliseconds kQuorumTimeout{5000};
  // A leader waits longer for its own etcd, because it also learns of a successor from its replica.
  static constexpr int kLeadersAllowance = 4;

  // `etcd_timeout` is how long this node's etcd may fail to reply, for example while it syncs.
  Election(Milliseconds now, Milliseconds etcd_timeout)
      : etcd_timeout_(etcd_timeout), leader_seen_(now), healthy_seen_(now) {}

  Decision step(const Observation& seen, Milliseconds now) {
    if (seen.leader == Leader::self || seen.leader == Leader::other) leader_seen_ = now;
    const bool is_unknown = seen.leader == Leader::unknown;
    const Milliseconds silence_allowed = etcd_timeout_ * (leads_ ? kLeadersAllowance : 1);
    const bool lacks_quorum = now - leader_seen_ >= (is_unknown ? silence_allowed : kQuorumTimeout);
    // A busy etcd may miss requests. Fencing keeps it safe to continue meanwhile.
    leads_ = seen.leader == Leader::self || (leads_ && is_unknown && !lacks_quorum);
    // A new leader does not inherit the silence of its predecessor.
    const bool is_new = std::exchange(other_, seen.other) != seen.other;
    // A voter is needed only while there are ballots, so its lack alone does not disqualify a node.
    const bool is_no_better =
        seen.lacks.space || seen.lacks.manager || (seen.lacks.voter && seen.other_lacks.voter);
    const bool is_adequate = seen.other_is_healthy || (seen.other_lacks.any() && is_no_better);
    if (seen.leader != Leader::other || is_adequate || is_new) healthy_seen_ = now;
    const bool takes_over = seen.can_serve && now - healthy_seen_ >= kLeaderTimeout;
    if (takes_over) healthy_seen_ = now;
    return {leads_, takes_over, lacks_quorum};
  }

 private:
  Milliseconds etcd_timeout_;
  Milliseconds leader_seen_;
  Milliseconds healthy_seen_;
  std::string other_;
  bool leads_ = false;
};

}  // namespace hyps::control

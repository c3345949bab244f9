// Copies of a partition on different workers. A pure value, part of the plan.
#pragma once

#include <algorithm>
#include <string>

#include "common/base/result.hpp"

namespace hyps::partition {

inline constexpr int kMaxReplicas = 9;

struct Replication {
  enum class Mode {
    majority,  // A quorum computes, and further replicas join if it disagrees.
    first,     // all compute; the first result is forwarded and checked afterwards
    standby,   // one computes; the others have the weights loaded and take over at once
    // All compute, and the job goes on when a quorum agrees. That is what `majority` means to
    // releases before 0.7.0, so JSON says `majority`, and the model has the setting `replica_mode`.
    all,
  };
  Mode mode = Mode::majority;
  int replicas = 1;  // the partition's own copy included
  int quorum = 1;    // how many must agree

  // Whether results are compared at all.
  [[nodiscard]] bool votes() const { return replicas > 1 && mode != Mode::standby; }
  // How many replicas compute a task if nothing goes wrong.
  [[nodiscard]] int runs() const {
    return !votes() ? 1 : mode == Mode::majority ? quorum : replicas;
  }
  // How many may vote after a disagreement. If all must agree, one more worker can break the tie.
  [[nodiscard]] int max_votes() const { return std::max(replicas, quorum + 1); }
  // How many workers should hold the partition, and how many of them need it in memory.
  [[nodiscard]] int holders() const { return has_reserves() ? max_votes() : replicas; }
  [[nodiscard]] int regular_holders() const { return has_reserves() ? quorum : replicas; }
  [[nodiscard]] bool has_reserves() const { return votes() && mode == Mode::majority; }
  // The same, with the mode `all` in place of `majority`.
  [[nodiscard]] Replication asking_all() const {
    return {has_reserves() ? Mode::all : mode, replicas, quorum};
  }
  bool operator==(const Replication&) const = default;
};

const char* to_string(Replication::Mode mode);

// 1 <= quorum <= replicas <= kMaxReplicas. A vote needs more than half: two groups that disagree
// must never both be a quorum. Standby has nothing to vote on: quorum 1. Errors: invalid.
Status check(const Replication& replication);

// {"mode": "majority", "replicas": 3, "quorum": 2}
std::string to_json(const Replication& replication);

}  // namespace hyps::partition

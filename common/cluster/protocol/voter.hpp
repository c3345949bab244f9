// Between voters and the hub.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "common/base/ids.hpp"
#include "common/cluster/protocol/fields.hpp"
#include "common/cluster/protocol/refs.hpp"

namespace hyps::protocol {

struct Vote {
  WorkerId worker;
  Epoch epoch = 0;         // names this replica in Chunk streams of its outputs
  std::string arithmetic;  // replicas that share it must agree in every bit
  bool counts = true;      // false: compared only, not part of the quorum (a worker in quarantine)
  std::vector<TensorRef> outputs;
  HYPS_FIELDS(Vote, worker, epoch, arithmetic, counts, outputs)
};

// What the replicas of a partition have announced so far. The outputs of some, if a Verdict asked
// for them, follow as Chunk streams of the same task and the vote's epoch.
struct Ballot {
  TaskKey task;
  std::uint64_t number = 0;  // of this ballot; a Verdict repeats it
  std::uint32_t quorum = 1;
  std::uint32_t outstanding = 0;  // replicas that may still vote
  std::vector<Vote> votes;
  std::uint32_t slack = 1;  // It multiplies the tolerance.
  HYPS_FIELDS(Ballot, task, number, quorum, outstanding, votes, slack)
};

struct Verdict {
  // open: more votes are needed. agreed: `members` agree, and `liars` differ from them.
  // values: the outputs of `members` are needed to tell. split: all have voted, no quorum agrees.
  enum class Outcome : std::uint32_t { open, agreed, values, split };
  TaskKey task;
  std::uint64_t number = 0;
  std::uint32_t outcome = 0;  // Outcome
  std::vector<WorkerId> members;
  std::vector<WorkerId> liars;
  std::string reason;  // for people: what differs, and by how much
  HYPS_FIELDS(Verdict, task, number, outcome, members, liars, reason)
};

}  // namespace hyps::protocol

// Ballot: what the replicas of a partition say of one task (verification/README.md, "A ballot").
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "common/base/time.hpp"
#include "common/cluster/protocol/worker.hpp"
#include "common/plan/partition/replication.hpp"
#include "services/hub/state/attempt.hpp"

namespace hyps::hub {

struct Ballot {
  partition::Replication replication;
  // Another one with each change, of any ballot: so a verdict names what it has seen, and one about
  // an earlier round of the task means nothing.
  std::uint64_t number = 0;
  std::uint64_t opened = 0;    // the last one before it
  std::uint64_t answered = 0;  // the last number a verdict was about
  Milliseconds shown{0};       // to a voter, the last time
  std::size_t outputs = 0;     // of the partition
  std::vector<protocol::TensorRef> inputs;
  std::map<WorkerId, Attempt> copies;
  std::ptrdiff_t wanted = 0;  // Further replicas join while fewer than this many are active.
  bool decided = false;
  bool is_exact = false;  // Its outputs must be identical, whatever the workers' fingerprints are.
  bool depends_on_decoders = false;
  std::string fingerprint;  // That of all its voters, if the model needs them to be alike.
  std::map<WorkerId, protocol::TaskFailure>
      rejections;                 // Why replicas have found the input invalid.
  std::vector<WorkerId> members;  // of the verdict, whose outputs have not been asked for yet
  WorkerId forwarded;             // whose outputs were taken
  bool stored = false;
  Milliseconds doubted{0};  // the verdict, or when the result was stored
};

// What a verdict said, for people.
struct VerdictNote {
  std::int64_t unix_ms = 0;
  protocol::TaskKey task;
  std::vector<WorkerId> agree;
  std::vector<WorkerId> differ;
  std::string detail;
};
inline constexpr std::size_t kMaxVerdictNotes = 200;

}  // namespace hyps::hub

// Check: one real task, and the votes on it of the workers that have computed it again (README.md,
// "Background checks"). It is a plain value.
#pragma once

#include <map>
#include <optional>

#include "common/cluster/protocol/voter.hpp"
#include "services/hub/state/state.hpp"

namespace hyps::hub {

// Whether the outputs must be identical on every processor.
bool needs_exact_votes(const partition::Partition& step);
// Whether other libraries could give other outputs, as they may for HEIC or a damaged file.
bool depends_on_decoders(const partition::Partition& step);

class Check {
 public:
  struct Vote {
    WorkerId worker;
    std::string fingerprint;
    bool is_safe = false;
    std::vector<protocol::TensorRef> outputs = {};
    std::map<std::string, Blob> data = {};
  };
  // How sure it is that the loser of the ballot is faulty.
  enum class Proof : std::uint8_t { none, if_repeated, certain };

  // `key` names the repeated task, and `original` is the vote of the worker that is checked.
  Check(protocol::TaskKey key, const partition::Partition& step, Vote original);

  [[nodiscard]] const std::vector<Vote>& votes() const { return votes_; }
  [[nodiscard]] const protocol::Ballot& ballot() const { return ballot_; }
  // The number under which the next vote's outputs travel.
  [[nodiscard]] Epoch next_epoch() const { return votes_.size() + 1; }

  // Returns false if the vote cannot decide, because it agrees with two that differ.
  bool add(Vote vote);
  // REQUIRES: the verdict names the loser, and has members.
  [[nodiscard]] Proof proof_against(const WorkerId& loser, const protocol::Verdict& verdict) const;

 private:
  bool is_exact_;
  bool decodes_;
  bool returns_result_;  // Its only output is JSON.
  std::vector<Vote> votes_;
  protocol::Ballot ballot_;
};

}  // namespace hyps::hub

#include "common/cluster/voting/reputation.hpp"

#include <algorithm>

namespace hyps::voting {

void Reputation::agreed() {
  ++agreements;
  ++in_a_row;
  if (in_a_row >= agreements_needed()) quarantined = false;
}

void Reputation::lied() {
  ++lies;
  in_a_row = 0;
  if (!quarantined) ++quarantines;
  quarantined = true;
}

std::uint64_t Reputation::agreements_needed() const {
  constexpr std::uint64_t kMaxDoublings = 6;
  return kAgreementsToReturn << (std::clamp<std::uint64_t>(quarantines, 1, kMaxDoublings + 1) - 1);
}

bool Reputation::is_trusted(std::uint64_t after_agreements) const {
  return !quarantined && in_a_row >= after_agreements;
}

}  // namespace hyps::voting

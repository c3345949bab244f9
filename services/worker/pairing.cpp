#include "services/worker/pairing.hpp"

namespace hyps::worker {
namespace {

constexpr int kTrialFrames = 16;
constexpr int kSettlingFrames = 4;  // They touch new memory, or began before the change.
constexpr int kPeriodFrames = 1024;
constexpr std::uint64_t kLargestPercent = 98;  // A smaller gain is not worth the memory.

}  // namespace

bool Pairing::is_side_by_side() const {
  if (frames_ < 2 * kTrialFrames) return frames_ >= kTrialFrames;
  return 100 * side_by_side_us_ <= kLargestPercent * in_turn_us_;
}

void Pairing::note(std::uint64_t us) {
  if (frames_ < 2 * kTrialFrames && frames_ % kTrialFrames >= kSettlingFrames) {
    (is_side_by_side() ? side_by_side_us_ : in_turn_us_) += us;
  }
  if (++frames_ == kPeriodFrames) *this = {};
}

}  // namespace hyps::worker

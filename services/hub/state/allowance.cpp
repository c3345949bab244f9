#include "services/hub/state/allowance.hpp"

#include <algorithm>

namespace hyps::hub {

bool Allowance::take(const std::string& user, std::int64_t per_second, Milliseconds now) {
  if (busy_until_.size() >= kMostUsers) forget_idle(now);
  const bool has_room = busy_until_.size() < kMostUsers || busy_until_.contains(user);
  Milliseconds& busy_until = busy_until_[has_room ? user : std::string()];
  const Milliseconds next =
      std::max(busy_until, now) + Milliseconds(std::max<std::int64_t>(1000 / per_second, 1));
  if (next > now + Milliseconds(1000 * burst_seconds_)) return false;
  busy_until = next;
  return true;
}

void Allowance::forget_idle(Milliseconds now) {
  std::erase_if(busy_until_, [now](const auto& one) { return one.second <= now; });
}

}  // namespace hyps::hub

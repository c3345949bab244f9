#include "services/hub/driver/lag_probe.hpp"

#include <algorithm>

namespace hyps::hub {
namespace {

constexpr Milliseconds kProbeInterval{1000};
constexpr Milliseconds kMaxLag{60'000};

}  // namespace

std::optional<std::string> LagProbe::send(Milliseconds now) {
  if (now - sent_at_ < kProbeInterval) return std::nullopt;
  while (!unanswered_.empty() && now - unanswered_.front() > kMaxLag) unanswered_.pop_front();
  unanswered_.push_back(sent_at_ = now);
  return std::to_string(now.count());
}

void LagProbe::receive(std::string_view payload, Milliseconds now) {
  const auto probe = std::ranges::find_if(
      unanswered_, [&](Milliseconds sent) { return std::to_string(sent.count()) == payload; });
  if (probe == unanswered_.end()) return;
  round_trip_ = now - *probe;
  unanswered_.erase(unanswered_.begin(), probe + 1);  // Earlier ones have been lost.
}

Milliseconds LagProbe::lag(Milliseconds now) const {
  if (!round_trip_ || now - sent_at_ > 2 * kProbeInterval) return Milliseconds(0);
  if (unanswered_.empty()) return *round_trip_;
  return std::max(*round_trip_, now - unanswered_.front());
}

}  // namespace hyps::hub

// Slows down the guessing of passwords, for each address and for all together. It is pure.
#pragma once

#include <algorithm>
#include <map>
#include <set>
#include <string>

#include "common/base/time.hpp"

namespace hyps::gateway {

class Throttle {
 public:
  // An address gets `burst` attempts at once, and then one per `pause`.
  Throttle(int burst, Milliseconds pause) : burst_(burst), pause_(pause) {}

  // Counts an attempt and returns zero, or returns how long the address has to wait.
  Milliseconds attempt(const std::string& address, Milliseconds now) {
    std::erase_if(rested_at_, [now](const auto& one) { return one.second <= now; });
    const auto known = rested_at_.find(address);
    const Milliseconds own = (known == rested_at_.end() ? now : known->second) + pause_;
    const bool is_familiar = familiar_.contains(address);
    const Milliseconds all =
        is_familiar ? now : std::max(all_rested_at_, now) + pause_ / kAddresses;
    const Milliseconds wait = std::max(own, all) - now - burst_ * pause_;
    if (wait > Milliseconds(0)) return wait;
    rested_at_[address] = own;
    if (!is_familiar) all_rested_at_ = all;
    return Milliseconds(0);
  }

  // Takes back an attempt that has succeeded. Other addresses can then no longer delay this one.
  void forgive(const std::string& address) {
    if (rested_at_.contains(address)) rested_at_[address] -= pause_;
    if (familiar_.contains(address)) return;
    all_rested_at_ -= pause_ / kAddresses;
    if (familiar_.size() >= kMaxFamiliar) familiar_.erase(familiar_.begin());
    familiar_.insert(address);
  }

 private:
  // All addresses together get as many attempts as this many, which also bounds the memory.
  static constexpr int kAddresses = 4;
  static constexpr std::size_t kMaxFamiliar = 64;

  const int burst_;
  const Milliseconds pause_;
  std::map<std::string, Milliseconds> rested_at_;  // When an address has its whole burst again.
  std::set<std::string> familiar_;
  Milliseconds all_rested_at_{0};
};

}  // namespace hyps::gateway

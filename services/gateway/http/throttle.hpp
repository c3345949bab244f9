// Slows down the guessing of passwords, for each address and for all together. It is pure.
#pragma once

#include <algorithm>
#include <map>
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
    const Milliseconds all = std::max(all_rested_at_, now) + pause_ / kAddresses;
    const Milliseconds wait = std::max(own, all) - now - burst_ * pause_;
    if (wait > Milliseconds(0)) return wait;
    rested_at_[address] = own;
    all_rested_at_ = all;
    return Milliseconds(0);
  }

  // Takes back an attempt that has succeeded.
  void forgive(const std::string& address) {
    if (rested_at_.contains(address)) rested_at_[address] -= pause_;
    all_rested_at_ -= pause_ / kAddresses;
  }

 private:
  // All addresses together get as many attempts as this many, which also bounds the memory.
  static constexpr int kAddresses = 4;

  const int burst_;
  const Milliseconds pause_;
  std::map<std::string, Milliseconds> rested_at_;  // When an address has its whole burst again.
  Milliseconds all_rested_at_{0};
};

}  // namespace hyps::gateway

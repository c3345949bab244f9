// How many pictures a second each user may send. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "common/base/time.hpp"

namespace hyps::hub {

// Of who has sent little lately more are taken at a time: those of ten seconds.
class Allowance {
 public:
  static constexpr std::int64_t kSeconds = 10;
  static constexpr std::size_t kMostUsers = 10'000;

  explicit Allowance(std::int64_t burst_seconds = kSeconds) : burst_seconds_(burst_seconds) {}

  // False: this one is too much. Who has no name shares what one user has, and so does who comes
  // when as many as kMostUsers have sent lately: strangers may call themselves anything.
  bool take(const std::string& user, std::int64_t per_second, Milliseconds now);

 private:
  void forget_idle(Milliseconds now);

  std::int64_t burst_seconds_;
  // When each would have sent all it has at the allowed pace.
  std::map<std::string, Milliseconds> busy_until_;
};

}  // namespace hyps::hub

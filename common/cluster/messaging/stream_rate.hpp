// StreamRate: how many bytes a second a link carries, by the feature maps that came over it lately.
// Pure; not thread-safe. README.md says why it is not LinkRate.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

#include "common/cluster/messaging/stream.hpp"

namespace hyps::bus {

class StreamRate {
 public:
  void came(const Arrival& arrival);
  // As it was when it last changed clearly; 0: not known yet.
  [[nodiscard]] std::uint64_t bytes_per_second() const { return static_cast<std::uint64_t>(rate_); }

 private:
  std::array<double, 4> rates_{};  // of the latest
  std::size_t next_ = 0;
  double rate_ = 0;
};

}  // namespace hyps::bus

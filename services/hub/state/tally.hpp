// Tally: what has happened since the hub started. Plain numbers that only grow; metrics.hpp tells
// them.
#pragma once

#include <array>
#include <cstdint>
#include <map>

#include "common/base/ids.hpp"
#include "common/base/time.hpp"
#include "common/cluster/protocol/failure.hpp"

namespace hyps::hub {

class Latencies {
 public:
  // Upper bounds of the buckets; what took longer is in the last one.
  static constexpr std::array kBoundsMs{5,    10,   25,   50,     100,    250,   500,
                                        1000, 2500, 5000, 10'000, 30'000, 60'000};

  void add(std::int64_t ms) {
    std::size_t bucket = 0;
    while (bucket < kBoundsMs.size() && ms > kBoundsMs[bucket]) ++bucket;
    ++counts_[bucket];
    sum_ms_ += ms;
  }
  [[nodiscard]] const auto& counts() const { return counts_; }
  [[nodiscard]] std::int64_t sum_ms() const { return sum_ms_; }

 private:
  std::array<std::uint64_t, kBoundsMs.size() + 1> counts_{};
  std::int64_t sum_ms_ = 0;
};

struct ModelTally {
  std::int64_t accepted = 0;  // jobs; known images are none
  std::int64_t answered = 0;
  std::int64_t failed = 0;
  std::int64_t superseded = 0;
  Latencies latencies;         // of those answered
  std::int64_t computed = 0;   // partitions whose outputs are stored
  std::int64_t recovered = 0;  // partitions that were taken back
};

struct Tally {
  std::int64_t started_unix_ms = 0;
  std::map<ModelName, ModelTally> models;                 // goes with the model
  std::map<protocol::FailureCode, std::int64_t> refused;  // inputs
  std::int64_t dropped_frames = 0;
  std::int64_t stale_results = 0;
  std::int64_t agreed = 0;  // verdicts
  std::int64_t split = 0;   // verdicts: no quorum
  std::int64_t right = 0;   // spot checks
  std::int64_t wrong = 0;
  std::int64_t checks_passed = 0;  // background checks
  std::int64_t checks_failed = 0;
  std::int64_t checkpoints = 0;  // feature maps stored
  std::int64_t checkpoint_bytes = 0;
};

}  // namespace hyps::hub

// Holding: a worker has a task, be it alone or as a replica.
#pragma once

#include <algorithm>
#include <optional>

#include "common/base/ids.hpp"
#include "common/base/time.hpp"
#include "common/protocol/worker.hpp"

namespace hyps::hub {

constexpr Milliseconds kAskAgain{1000};  // not sooner, whatever comes in vain

// How long the worker is believed to have the task without saying so. Heartbeats that list it renew
// the lease; when it has run out, the order is sent again.
struct Lease {
  Milliseconds sent{0};     // the order, the last time
  Milliseconds renewed{0};  // that, or the last heartbeat that listed the task
  int lapses = 0;           // in a row

  void begin(Milliseconds now) {
    sent = renewed = now;
    lapses = 0;
  }
  void renew(Milliseconds now) {
    renewed = now;
    lapses = 0;
  }
  void lapse(Milliseconds now) {
    sent = renewed = now;
    ++lapses;
  }
  // Longer each time: on a slow link the order may wait behind what was sent before.
  [[nodiscard]] bool has_lapsed(Milliseconds now, Milliseconds term) const {
    constexpr int kMostDoublings = 5;
    return now - renewed > term * (1 << std::min(lapses, kMostDoublings));
  }
};

struct Holding {
  Epoch epoch = 0;
  Milliseconds given{0};
  bool as_suspect = false;  // when it was given (suspects.hpp)
  Lease lease = {};
  std::optional<protocol::TaskDone> done = {};  // as the worker has said; a replica's vote
  std::optional<Milliseconds> told = {};        // when it has said so first
  std::optional<Milliseconds> sent = {};        // when the last large input had left
};

}  // namespace hyps::hub

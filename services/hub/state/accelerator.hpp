// What the hub knows about an accelerator, beside its worker.
#pragma once

#include <map>
#include <optional>

#include "common/base/ids.hpp"
#include "common/base/time.hpp"
#include "common/cluster/protocol/accelerators.hpp"
#include "services/hub/tuning.hpp"

namespace hyps::hub {

struct Accelerator {
  protocol::Accelerator definition;
  std::string deployment;  // Identifies its model's files. It is empty while it cannot be used.
  WorkerId host;           // The worker that talks to its server.
  std::map<WorkerId, Milliseconds> reached_by;  // Since when, while it has no host.
  protocol::AcceleratorReport report;
  Milliseconds changed_at{0};  // When it was defined, or its host last changed or reported.

  double compute_ms = 20;
  Milliseconds computed_at{0};
  double busy_ms = 0;     // Since the last tick.
  double busy_share = 0;  // The fraction of the last few seconds that it was busy.

  Milliseconds sampled_at{0};
  std::int64_t tasks_since_sample = 0;
  std::optional<Milliseconds> known_due;  // When the known image is to be run for its host.

  [[nodiscard]] bool is_serving() const {
    return report.state == protocol::AcceleratorState::serving;
  }
  [[nodiscard]] bool has_failed() const {
    return report.state == protocol::AcceleratorState::unreachable ||
           report.state == protocol::AcceleratorState::set_aside;
  }
  [[nodiscard]] bool keeps_up() const { return busy_share < 0.85; }
  // A small gain does not justify the CPUs' power. Without the times of its tests, the hub would
  // never learn that it has recovered.
  [[nodiscard]] bool is_slower_than(double cpu_ms) const {
    return report.test_ms > 0 && compute_ms > cpu_ms + tuning::kMinGainOverAcceleratorMs;
  }
};

}  // namespace hyps::hub

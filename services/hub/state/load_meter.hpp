// Where a plan's time has gone while it had a backlog (models/README.md, "The measured rate").
#pragma once

#include <map>

#include "common/base/ids.hpp"
#include "common/base/time.hpp"

namespace hyps::hub {

struct LoadMeter {
  // These sums fade with the time under load, so they outlast a stream.
  double seconds = 0;
  double results = 0;
  double queued_s = 0;    // A job waited for its start.
  double hub_busy_s = 0;  // Messages waited for the hub's thread.
  double storing_s = 0;   // These two are summed over all tasks.
  double assigned_s = 0;
  std::map<WorkerId, double> computing_s;
  Milliseconds loaded_at{0};

  // The readings at the previous tick.
  bool was_loaded = false;
  std::int64_t done = 0;
  std::map<WorkerId, double> busy_ms;
};

}  // namespace hyps::hub

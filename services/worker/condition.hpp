// What the hub is told of this worker's link and neighbours: whenever it has clearly changed, so
// that nobody plans by every moment's ups and downs.
#pragma once

#include <optional>

#include "common/base/time.hpp"
#include "common/cluster/messaging/stream_rate.hpp"
#include "common/cluster/protocol/worker.hpp"
#include "services/worker/neighbours.hpp"

namespace hyps::worker {

class ConditionWatch {
 public:
  ConditionWatch(double cores, System system) : cores_(cores), neighbours_(std::move(system)) {}

  // To be called often; looks every few seconds. nullopt: nothing to tell.
  std::optional<protocol::Condition> look(double round_trip_s, Milliseconds now);
  void came(const bus::Arrival& arrival) { arriving_.came(arrival); }
  void tell_again() { told_.reset(); }  // the hub may know nothing of it

 private:
  const double cores_;  // that the worker computes on
  bus::StreamRate arriving_;
  Neighbours neighbours_;
  double slowdown_ = 1;  // of the last half minute
  std::optional<Milliseconds> looked_;
  std::optional<protocol::Condition> told_;
};

}  // namespace hyps::worker

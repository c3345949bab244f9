// Predicts how long each partition of a plan takes on each worker (scheduler/README.md).
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "common/base/time.hpp"
#include "common/plan/planning/planning.hpp"

namespace hyps::hub {

class CostModel {
 public:
  CostModel() = default;
  explicit CostModel(const std::vector<partition::Partition>& partitions);
  // Appends a partition that shares the costs of this one.
  void add_alias(std::size_t index) { slots_.push_back(index); }

  // With cameras, the sample expires sooner, because the load of decoding changes quickly, and
  // trying a slow worker again costs only one frame.
  void add_compute(std::size_t index, const planning::Device& device, double ms, Milliseconds now,
                   bool is_frame = false);
  // Records the time that a task took beyond queueing and computing: transfers and loading.
  void add_overhead(std::size_t index, double ms);

  // The worker's own recent time or, without one, healthy_ms(). That time counts as recent for at
  // least `min_lifetime`.
  [[nodiscard]] double compute_ms(std::size_t index, const planning::Device& device,
                                  Milliseconds now, Milliseconds min_lifetime = {}) const;
  // What a worker of this speed takes when nothing slows it down.
  [[nodiscard]] double healthy_ms(std::size_t index, const planning::Device& device) const;
  // Computing and overhead together. Returns nullopt until a task of the plan has finished.
  [[nodiscard]] std::optional<double> turnaround_ms(std::size_t index,
                                                    const planning::Device& device,
                                                    Milliseconds now) const;
  [[nodiscard]] bool is_measured(std::size_t index) const {
    return !costs_[slots_[index]].samples.empty();
  }

 private:
  struct Sample {
    double ms = 0;
    Milliseconds at{0};
    double lifetime_ms = 0;
  };
  struct Cost {
    double planned_work = 0;  // Work is time multiplied by speed, in ms * gflops.
    double work = 0;          // The least that was measured recently.
    double overhead_ms = 0;
    std::map<WorkerId, Sample> samples = {};
  };
  std::vector<Cost> costs_;
  std::vector<std::size_t> slots_;  // For each partition, its index in `costs_`.
};

}  // namespace hyps::hub

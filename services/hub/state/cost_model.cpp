#include "services/hub/state/cost_model.hpp"

#include <algorithm>

#include "common/plan/planning/estimator.hpp"
#include "services/hub/tuning.hpp"

namespace hyps::hub {
namespace {

bool is_within_factor_two(double a, double b) { return a <= 2 * b && b <= 2 * a; }

}  // namespace

CostModel::CostModel(const std::vector<partition::Partition>& partitions) {
  for (const auto& part : partitions) {
    const double work = std::max(1.0, planning::work_of(part)) * 1e-6;
    slots_.push_back(costs_.size());
    costs_.push_back({work, work});
  }
}

void CostModel::add_compute(std::size_t index, const planning::Device& device, double ms,
                            Milliseconds now, bool is_frame) {
  Cost& cost = costs_[slots_[index]];
  ms = std::max(ms, 0.001);
  const double work = ms * planning::gflops_of(device);
  cost.work = is_measured(index) ? std::min(work, cost.work * tuning::kWorkDrift) : work;
  Sample& sample = cost.samples[device.id];
  // A sudden change counts immediately, but expires soon unless later tasks confirm it.
  const bool confirms = is_within_factor_two(ms, sample.ms);
  const double max_ms = is_frame ? tuning::kMaxFrameSampleLifetimeMs : tuning::kMaxSampleLifetimeMs;
  const double extended_ms = confirms ? std::min(4 * sample.lifetime_ms, max_ms) : 0;
  sample = {confirms ? sample.ms + tuning::kSampleWeight * (ms - sample.ms) : ms, now,
            std::max({tuning::kMinSampleLifetimeMs, 2 * ms, extended_ms})};
}

void CostModel::add_overhead(std::size_t index, double ms) {
  double& overhead = costs_[slots_[index]].overhead_ms;
  overhead += (overhead == 0 ? 1 : tuning::kSampleWeight) * (std::max(0.0, ms) - overhead);
}

double CostModel::healthy_ms(std::size_t index, const planning::Device& device) const {
  return costs_[slots_[index]].work / planning::gflops_of(device);
}

double CostModel::compute_ms(std::size_t index, const planning::Device& device, Milliseconds now,
                             Milliseconds min_lifetime) const {
  const auto& samples = costs_[slots_[index]].samples;
  const auto own = samples.find(device.id);
  const bool is_current =
      own != samples.end() &&
      (static_cast<double>((now - own->second.at).count()) <= own->second.lifetime_ms ||
       now - own->second.at <= min_lifetime);
  return is_current ? own->second.ms : healthy_ms(index, device);
}

std::optional<double> CostModel::turnaround_ms(std::size_t index, const planning::Device& device,
                                               Milliseconds now) const {
  const auto measured_ms = [&](std::size_t i) {
    return compute_ms(i, device, now) + costs_[slots_[i]].overhead_ms;
  };
  if (is_measured(index)) return measured_ms(index);
  // Extrapolate pessimistically, because an underestimate would duplicate healthy tasks.
  std::optional<double> longest;
  for (std::size_t i = 0; i < costs_.size(); ++i) {
    if (!is_measured(i)) continue;
    const double scale =
        std::max(1.0, costs_[slots_[index]].planned_work / costs_[slots_[i]].planned_work);
    longest = std::max(longest.value_or(0), measured_ms(i) * scale);
  }
  return longest;
}

}  // namespace hyps::hub

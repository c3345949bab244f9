#include "common/plan/planning/observed.hpp"

#include <algorithm>
#include <cmath>
#include <numeric>
#include <span>
#include <tuple>

#include "common/plan/partition/bands.hpp"
#include "common/plan/partition/shortcuts.hpp"
#include "common/plan/planning/speed.hpp"
#include "common/plan/planning/tuning.hpp"

namespace hyps::planning {
namespace {

using partition::Kind;
using protocol::StepTime;

// The predicted time of decoding the image, and then of each node.
std::vector<double> predict_steps(const cnn::Graph& graph, const Device& device, double speed) {
  partition::Partition part;
  part.kind = Kind::ingest;
  part.outputs = graph.inputs;
  std::vector<double> seconds{compute_s(part, device, speed)};
  part.kind = Kind::vertical;
  part.outputs.clear();
  for (const cnn::Node& node : graph.nodes) {
    part.nodes = {part.nodes.end, part.nodes.end + 1};
    part.cost = cnn::cost_of(graph, node);
    seconds.push_back(compute_s(part, device, speed));
  }
  return seconds;
}

// Scales the entries that the step covers, so that they add up to `total`.
void fit(const StepTime& step, double total, std::vector<double>& seconds) {
  const std::size_t begin = step.decodes ? 0 : std::size_t{step.first_node} + 1;
  const std::size_t end = std::size_t{step.end_node} + 1;
  if (begin >= end || end > seconds.size() || !std::isfinite(total) || total <= 0) return;
  const std::span<double> covered = std::span(seconds).subspan(begin, end - begin);
  const double sum = std::accumulate(covered.begin(), covered.end(), 0.0);
  if (sum <= 0) return;
  for (double& entry : covered) entry *= total / sum;
}

auto key_of(const StepTime& step) {
  return std::tie(step.worker, step.decodes, step.first_node, step.end_node);
}

}  // namespace

void StepTimer::add(const Device& device, const partition::Partition& part, double seconds) {
  const bool is_whole =
      part.kind == Kind::vertical || (part.kind == Kind::ingest && !partition::gives_bands(part));
  if (is_whole) runs_.add(device, seconds);
}

std::optional<StepTime> StepTimer::median(const Device& device,
                                          const partition::Partition& part) const {
  const auto gflop = runs_.quantile(0.5);
  if (!gflop || device.gflops <= 0) return std::nullopt;
  const cnn::Range nodes = part.kind == Kind::ingest ? cnn::Range() : part.nodes;
  return StepTime{.worker = device.id,
                  .decodes = part.kind == Kind::ingest || partition::reads_picture(part),
                  .first_node = static_cast<std::uint32_t>(nodes.begin),
                  .end_node = static_cast<std::uint32_t>(nodes.end),
                  .seconds = *gflop / device.gflops};
}

protocol::ObservedCosts merged(protocol::ObservedCosts latest,
                               const protocol::ObservedCosts& earlier) {
  constexpr std::size_t kMaxEntries = 256;
  if (latest.structure != earlier.structure) return latest;
  for (const StepTime& step : earlier.steps) {
    if (latest.steps.size() >= kMaxEntries) break;
    const auto is_same = [&](const StepTime& other) { return key_of(other) == key_of(step); };
    if (std::ranges::none_of(latest.steps, is_same)) latest.steps.push_back(step);
  }
  for (const protocol::MapRatio& map : earlier.maps) {
    if (latest.maps.size() >= kMaxEntries) break;
    if (std::ranges::count(latest.maps, map.tensor, &protocol::MapRatio::tensor) == 0)
      latest.maps.push_back(map);
  }
  return latest;
}

void take_corrections(const cnn::Graph& graph, std::vector<Device>& devices) {
  constexpr int kRounds = 32;
  const protocol::ObservedCosts* observed = observations_of(graph, devices);
  if (observed == nullptr || observed->steps.empty()) return;
  // The shortest steps are fitted last, so they prevail where the measurements disagree.
  std::vector<StepTime> steps = observed->steps;
  std::stable_sort(steps.begin(), steps.end(), [](const StepTime& a, const StepTime& b) {
    return a.end_node - a.first_node > b.end_node - b.first_node;
  });
  const auto speeds = speeds_of(devices);
  std::map<WorkerId, double> benchmarks;
  for (const Device& device : devices) {
    benchmarks[device.id] = speeds.at(device.id) * device.slowdown / device.model_speed;
  }
  for (Device& device : devices) {
    device.corrections.clear();
    const std::vector<double> predicted = predict_steps(graph, device, speeds.at(device.id));
    std::vector<double> corrected = predicted;
    // Other devices' times are the starting point, and the device's own times then refine it.
    for (const StepTime& step : steps) {
      if (step.worker == device.id || !benchmarks.contains(step.worker)) continue;
      const double factor = benchmarks.at(step.worker) / benchmarks.at(device.id);
      fit(step, step.seconds * factor * device.slowdown, corrected);
    }
    for (int round = 0; round < kRounds; ++round) {
      for (const StepTime& step : steps) {
        if (step.worker == device.id) fit(step, step.seconds * device.slowdown, corrected);
      }
    }
    device.corrections.emplace_back();
    for (std::size_t i = 0; i < predicted.size(); ++i) {
      const Correction before = device.corrections.back();
      device.corrections.push_back(
          {before.predicted_s + predicted[i], before.corrected_s + corrected[i]});
    }
  }
}

double replacement_threshold(const partition::Plan& plan, const std::vector<Device>& devices,
                             bool has_more_devices) {
  if (has_more_devices && plan.objective == partition::Objective::throughput)
    return tuning::kWorthReplacingForMoreDevices;
  if (devices.empty() || devices.front().corrections.empty()) return tuning::kWorthReplacing;
  return partition::is_fusable(plan) ? tuning::kWorthReplacingByUncut
                                     : tuning::kWorthReplacingByCut;
}

}  // namespace hyps::planning

#include "common/plan/planning/observed.hpp"

#include <algorithm>
#include <cmath>
#include <numeric>
#include <span>
#include <tuple>

#include "common/plan/partition/bands.hpp"
#include "common/plan/partition/shortcuts.hpp"
#include "common/plan/planning/speed.hpp"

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
  constexpr double kMinSeconds = 0.005;  // A shorter run measures the overhead of a task.
  constexpr double kMaxSlowdown = 1.1;
  constexpr std::size_t kMaxRuns = 15;
  const bool is_whole =
      part.kind == Kind::vertical || (part.kind == Kind::ingest && !partition::gives_bands(part));
  const bool has_benchmark = std::isfinite(device.gflops) && device.gflops > 0;
  if (!is_whole || !has_benchmark || seconds < kMinSeconds || device.slowdown > kMaxSlowdown)
    return;
  gflop_.push_back(seconds * device.gflops);
  if (gflop_.size() > kMaxRuns) gflop_.pop_front();
}

std::optional<StepTime> StepTimer::median(const Device& device,
                                          const partition::Partition& part) const {
  constexpr std::size_t kMinRuns = 5;
  if (gflop_.size() < kMinRuns || device.gflops <= 0) return std::nullopt;
  std::vector<double> sorted(gflop_.begin(), gflop_.end());
  std::sort(sorted.begin(), sorted.end());
  const cnn::Range nodes = part.kind == Kind::ingest ? cnn::Range() : part.nodes;
  return StepTime{.worker = device.id,
                  .decodes = part.kind == Kind::ingest || partition::reads_picture(part),
                  .first_node = static_cast<std::uint32_t>(nodes.begin),
                  .end_node = static_cast<std::uint32_t>(nodes.end),
                  .seconds = sorted[sorted.size() / 2] / device.gflops};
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

double replacement_threshold(const partition::Plan& plan, const std::vector<Device>& devices) {
  constexpr double kWithoutCorrections = 0.8;
  constexpr double kUncut = 0.95;
  constexpr double kCut = 0.87;  // The planner cuts only for a gain of 8 % over the uncut network.
  if (devices.empty() || devices.front().corrections.empty()) return kWithoutCorrections;
  return partition::is_fusable(plan) ? kUncut : kCut;
}

}  // namespace hyps::planning

#include "common/plan/planning/stream_model.hpp"

#include <algorithm>
#include <iterator>
#include <ranges>
#include <variant>

#include "common/plan/planning/speed.hpp"

namespace hyps::planning {
namespace {

// Winograd takes this share of a direct convolution's time, apart from reading the weights.
constexpr double kWinogradTime = 0.35;
constexpr std::int64_t kMinWinogradChannels = 16;
// The measured speeds of equal devices differ from their median by up to this factor.
constexpr double kSpeedNoise = 1.4;

bool has_only_ones(const cnn::Node& node, const std::string& attribute) {
  const auto found = node.attributes.find(attribute);
  const auto* values =
      found == node.attributes.end() ? nullptr : std::get_if<cnn::Shape>(&found->second);
  return values == nullptr || *values == cnn::Shape{1, 1};
}

bool uses_winograd(const cnn::Graph& graph, const cnn::Node& node) {
  if (node.op != "Conv" || !graph.is_weight(node.inputs[1])) return false;
  const cnn::Shape& weights = graph.weights.at(node.inputs[1]).shape;
  const auto input = graph.values.find(node.inputs[0]);
  const std::int64_t channels = input == graph.values.end() ? 0 : input->second.shape[1];
  return weights == cnn::Shape{weights[0], channels, 3, 3} && channels >= kMinWinogradChannels &&
         has_only_ones(node, "strides") && has_only_ones(node, "dilations");
}

// Cuts that follow the noise of the measurements would stay unbalanced for as long as the plan
// runs.
void even_out_speeds(std::vector<Device>& devices) {
  const auto speeds = speeds_of(devices);
  std::vector<double> sorted;
  std::ranges::copy(std::views::values(speeds), std::back_inserter(sorted));
  std::ranges::sort(sorted);
  for (Device& device : devices) {
    const double factor = sorted[sorted.size() / 2] / speeds.at(device.id);
    if (std::max(factor, 1 / factor) <= kSpeedNoise) device.model_speed *= factor;
  }
}

}  // namespace

std::vector<double> work_before_nodes(const cnn::Graph& graph) {
  std::vector<double> work{0};
  double counted = 0;
  for (const cnn::Node& node : graph.nodes) {
    const cnn::Cost cost = cnn::cost_of(graph, node);
    const double saved = uses_winograd(graph, node) ? 1 - kWinogradTime : 0;
    counted += pipeline_flops(cost);
    work.push_back(work.back() + pipeline_flops(cost) - saved * static_cast<double>(cost.flops));
  }
  const double scale = counted / std::max(work.back(), 1.0);
  for (double& before : work) before *= scale;
  return work;
}

void model_for_stream(const cnn::Graph& graph, std::vector<Device>& devices) {
  even_out_speeds(devices);
  const std::vector<double> work = work_before_nodes(graph);
  std::vector<double> flops{0};
  for (const cnn::Node& node : graph.nodes)
    flops.push_back(flops.back() + static_cast<double>(cnn::cost_of(graph, node).flops));
  const auto speeds = speeds_of(devices);
  for (Device& device : devices) {
    if (!device.taken.empty()) continue;
    const double undisturbed = speeds.at(device.id) * device.slowdown;
    for (std::size_t i = 0; i < work.size(); ++i)
      device.taken.push_back({work[i] / undisturbed, flops[i]});
  }
}

}  // namespace hyps::planning

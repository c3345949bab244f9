#include "services/worker/numerics.hpp"

#include <algorithm>
#include <array>
#include <string_view>

namespace hyps::worker {
namespace {

// Sorting, comparing or quantising can turn a rounding error into a completely different output.
bool is_discontinuous(const cnn::Graph& graph, const cnn::Node& node) {
  constexpr std::array<std::string_view, 11> kSteps{
      "Ceil",     "DynamicConv", "DynamicMatMul", "Floor", "Hardmax",        "Mod",
      "Quantise", "Round",       "Shrink",        "Sign",  "ThresholdedRelu"};
  const auto is_float_or_absent = [&](const std::string& name) {
    return name.empty() || graph.value(name).type == cnn::DType::f32;
  };
  return std::ranges::count(kSteps, node.op) > 0 ||
         !std::ranges::all_of(node.outputs, is_float_or_absent);
}

}  // namespace

std::string numerics_of(const cnn::Graph& graph, const std::string& arithmetic) {
  if (!arithmetic.empty()) return arithmetic;
  if (graph.precision != cnn::Precision::fp32) return "reduced precision";
  const auto has_step = [&](const cnn::Node& node) { return is_discontinuous(graph, node); };
  return std::ranges::any_of(graph.nodes, has_step) ? "discontinuous" : "";
}

}  // namespace hyps::worker

// The networks and links of Wang's (2020) experiments, and the predicted latency of a strategy.
#pragma once

#include <array>
#include <optional>
#include <string>
#include <vector>

#include "common/plan/planning/planning.hpp"
#include "common/plan/planning/refine.hpp"

namespace hyps::bench {

struct Air {
  const char* name;
  double up;  // Mbit/s
  double down;
};
inline constexpr std::array<Air, 3> kAirs{
    {{"3G", 1.1, 4.6}, {"4G", 8.8, 29.1}, {"WiFi", 18.88, 54.97}}};

inline std::vector<std::string> end_edge_networks() {
  return {"alexnet",      "crnn",     "googlenet",   "inception_v3", "inception_v4",
          "mobilenet_v2", "resnet18", "se_resnet50", "unet",         "vgg16"};
}

struct Predicted {
  partition::Plan plan;  // Every partition names its worker.
  double ms = 0;
};

// Refines and places a plan as the manager does. Returns nothing if it does not fit.
inline std::optional<Predicted> predict(const cnn::Graph& graph, partition::Plan plan,
                                        const std::vector<planning::Device>& devices) {
  partition::Plan refined = plan;
  planning::refine(graph, refined, devices);
  const auto placement = planning::place(refined, devices, {}, {});
  if (!placement.unplaced.empty()) return std::nullopt;
  for (auto& part : plan.partitions) part.worker = placement.worker_of.at(part.name);
  return Predicted{std::move(plan),
                   planning::predict_latency_s(refined, placement, devices, {}) * 1e3};
}

inline std::optional<Predicted> predict(const cnn::Graph& graph, const std::string& strategy,
                                        const std::vector<planning::Device>& devices) {
  auto plan = planning::plan_for(graph, graph.name, devices, partition::Objective::latency,
                                 planning::strategy_named(strategy));
  if (!plan.ok()) return std::nullopt;
  return predict(graph, std::move(plan).value(), devices);
}

}  // namespace hyps::bench

#include "services/worker/fast/arithmetic.hpp"

#include <algorithm>
#include <cmath>
#include <ctime>

#include "common/base/random.hpp"
#include "services/worker/fast/features.hpp"

namespace hyps::worker {
namespace {

constexpr int kTimedRuns = 4;
constexpr double kWorthwhileShare = 0.95;  // A smaller gain does not justify a loss of precision.

image::Image noise_image() {
  constexpr int kSide = 64;
  image::Image noise{kSide, kSide, std::vector<std::uint8_t>(std::size_t{3} * kSide * kSide)};
  Random random(1);
  for (std::uint8_t& byte : noise.rgb) byte = static_cast<std::uint8_t>(random.below(256));
  return noise;
}

Result<double> fp16_error(const cnn::Graph& network, const cnn::Tensor& input,
                          engine::Engine& engine) {
  HYPS_TRY(cnn::Graph graph, with_outputs(network, last_convolutions(network)));
  std::vector<std::vector<cnn::Tensor>> features;
  for (const cnn::Precision precision : {cnn::Precision::fp16, cnn::Precision::fp32}) {
    graph.precision = precision;
    HYPS_TRY(const auto executable, engine.compile(graph));
    HYPS_TRY(features.emplace_back(), executable->run({input}));
  }
  return feature_error(features[0], features[1]);
}

// CPU time depends less on the device's other programs than the clock does.
Result<double> least_cpu_time(const cnn::Graph& graph, const cnn::Tensor& input,
                              engine::Engine& engine) {
  HYPS_TRY(const auto executable, engine.compile(graph));
  double least = INFINITY;
  for (int run = 0; run < kTimedRuns; ++run) {
    const std::clock_t begin = std::clock();
    HYPS_CHECK(executable->run({input}));
    least = std::min(least, static_cast<double>(std::clock() - begin));
  }
  return least;
}

// The more precise ones come first.
std::vector<Arithmetic> candidates_of(const cnn::Graph& network, const bundle::Fast& fast,
                                      bool has_fp16) {
  std::vector<Arithmetic> all;
  const auto add = [&](const cnn::Graph& graph) {
    const bool is_int8 = std::ranges::count(graph.nodes, "IntegerConv", &cnn::Node::op) > 0;
    all.push_back({is_int8 ? "int8" : "fp32", graph});
    if (!has_fp16 || last_convolutions(graph).empty()) return;
    all.push_back({is_int8 ? "int8+fp16" : "fp16", graph});
    all.back().graph.precision = cnn::Precision::fp16;
  };
  add(network);
  if (fast.int8) add(*fast.int8);
  return all;
}

}  // namespace

Result<Arithmetic> fastest_arithmetic(const cnn::Graph& network, const bundle::Fast& fast,
                                      const image::Preprocess& settings, engine::Engine& engine,
                                      const std::string& chosen) {
  std::vector<Arithmetic> candidates = candidates_of(network, fast, engine.has_fp16());
  const auto known = std::ranges::find(candidates, chosen, &Arithmetic::name);
  if (known != candidates.end()) return std::move(*known);
  image::Preprocess for_noise = settings;
  for_noise.is_known = true;
  const auto input = image::preprocess(noise_image(), for_noise, network.inputs[0]);
  if (candidates.size() == 1 || !input) return std::move(candidates.front());

  const auto is_fp16 = [](const auto& one) { return one.graph.precision == cnn::Precision::fp16; };
  if (std::ranges::any_of(candidates, is_fp16)) {
    const auto error = fp16_error(network, *input, engine);
    if (!error || *error > kMaxFp16Error) std::erase_if(candidates, is_fp16);
  }
  std::size_t best = 0;
  double best_time = INFINITY;
  for (std::size_t i = 0; i < candidates.size(); ++i) {
    const auto time = least_cpu_time(candidates[i].graph, *input, engine);
    if (!time || *time > kWorthwhileShare * best_time) continue;
    best = i;
    best_time = *time;
  }
  return std::move(candidates[best]);
}

}  // namespace hyps::worker

#include "services/worker/fast/arithmetic.hpp"

#include "common/base/random.hpp"
#include "common/model/cnn/dynamic_layers.hpp"
#include "services/worker/fast/features.hpp"

namespace hyps::worker {
namespace {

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

}  // namespace

cnn::Precision fastest_precision(const cnn::Graph& network, const image::Preprocess& settings,
                                 engine::Engine& engine) {
  if (!engine.has_fp16() || last_convolutions(network).empty()) return cnn::Precision::fp32;
  image::Preprocess for_noise = settings;
  for_noise.is_known = true;
  const auto input = image::preprocess(noise_image(), for_noise, network.inputs[0]);
  if (!input) return cnn::Precision::fp32;
  const auto error = fp16_error(network, *input, engine);
  return error && *error <= kMaxFp16Error ? cnn::Precision::fp16 : cnn::Precision::fp32;
}

std::string arithmetic_name(const cnn::Graph& network) {
  const bool is_fp16 = network.precision == cnn::Precision::fp16;
  if (cnn::has_int8_layers(network)) return is_fp16 ? "int8+fp16" : "int8";
  return is_fp16 ? "fp16" : "fp32";
}

}  // namespace hyps::worker

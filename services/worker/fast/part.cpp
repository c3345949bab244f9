#include "services/worker/fast/part.hpp"

#include <algorithm>
#include <bit>
#include <cmath>

#include "common/base/random.hpp"
#include "services/worker/fast/features.hpp"

namespace hyps::worker {
namespace {

using Tensors = std::vector<cnn::Tensor>;
using ExecutablePtr = std::unique_ptr<engine::Executable>;

class FastPart final : public engine::Executable {
 public:
  // `fallback` computes an image that overflows `usual`. It may be null.
  FastPart(ExecutablePtr usual, ExecutablePtr fallback, std::vector<std::size_t> rounded)
      : usual_(std::move(usual)), fallback_(std::move(fallback)), rounded_(std::move(rounded)) {}

  Result<Tensors> run(const Tensors& inputs) override {
    auto outputs = usual_->run(inputs);
    if (!outputs && fallback_) outputs = fallback_->run(inputs);
    if (outputs) round(*outputs);
    return outputs;
  }
  Result<std::vector<Tensors>> run_many(const std::vector<Tensors>& batch) override {
    auto results = usual_->run_many(batch);
    if (!results) return Executable::run_many(batch);
    for (Tensors& outputs : *results) round(outputs);
    return results;
  }
  [[nodiscard]] engine::Footprint footprint() const override {
    engine::Footprint bytes = usual_->footprint();
    const engine::Footprint more = fallback_ ? fallback_->footprint() : engine::Footprint();
    bytes.weights += more.weights - more.streamable;
    bytes.activations = std::max(bytes.activations, more.activations + more.window);
    return bytes;
  }
  [[nodiscard]] bool gains_from_batches() const override { return usual_->gains_from_batches(); }
  void keep_weights(std::size_t bytes) override { usual_->keep_weights(bytes); }
  void prefetch() override { usual_->prefetch(); }
  void list_weights(engine::WeightList& list) const override {
    usual_->list_weights(list);
    if (fallback_) fallback_->list_weights(list);
  }

 private:
  void round(Tensors& outputs) const {
    for (const std::size_t i : rounded_) outputs[i] = with_fp16_precision(outputs[i]);
  }

  ExecutablePtr usual_;
  ExecutablePtr fallback_;
  std::vector<std::size_t> rounded_;
};

bool is_float_map(const cnn::Value& value) { return value.type == cnn::DType::f32; }

bool agree_on_noise(const cnn::Graph& graph, engine::Executable& half, engine::Executable& full) {
  Random random(1);
  Tensors inputs;
  for (const cnn::Value& input : graph.inputs) {
    std::vector<float> noise(static_cast<std::size_t>(cnn::element_count(input.shape)));
    for (float& x : noise) x = static_cast<float>(random.below(256)) / 256;
    inputs.push_back(cnn::Tensor::floats(input.shape, std::move(noise)));
  }
  const auto actual = half.run(inputs);
  const auto expected = full.run(inputs);
  return actual && expected && feature_error(*actual, *expected) <= kMaxFp16Error;
}

// The fp16 weights have their own file. If the first file is ready, the bundle's weights have not
// been verified, and so the second must be ready too.
Result<engine::Packing> packing_for_fp16(const engine::Packing& first) {
  const Digest key = digest_of(first.key.hex() + " fp16");
  engine::Packing second{first.file.parent_path() / key.hex(), key, nullptr};
  if (!first.ready) return second;
  auto packed = engine::PackedFile::open(second.file, key);
  if (!packed) return Error{ErrorKind::corrupt, packed.error().message};
  second.ready = std::make_shared<engine::PackedFile>(std::move(*packed));
  return second;
}

}  // namespace

cnn::Tensor with_fp16_precision(const cnn::Tensor& map) {
  constexpr std::uint32_t kDropped = (1U << 13U) - 1;
  constexpr float kLargest = 1e38F;
  std::vector<float> values(map.f32().begin(), map.f32().end());
  for (float& x : values) {
    const std::uint32_t bits = (std::bit_cast<std::uint32_t>(x) + kDropped / 2) & ~kDropped;
    x = std::abs(x) < kLargest ? std::bit_cast<float>(bits) : x;
  }
  return cnn::Tensor::floats(map.shape, std::move(values));
}

Result<Network> open_fast_part(cnn::Graph graph, const std::vector<std::string>& rounded,
                               engine::Engine& engine, const engine::Packing& packing) {
  constexpr std::int64_t kMinBytes = 64 << 10;  // Smaller feature maps are never compressed.
  std::vector<std::size_t> indices;
  for (std::size_t i = 0; i < graph.outputs.size(); ++i) {
    const cnn::Value& map = graph.outputs[i];
    if (is_float_map(map) && map.bytes() >= kMinBytes && std::ranges::count(rounded, map.name) > 0)
      indices.push_back(i);
  }
  graph.may_skip_rounding = true;
  HYPS_TRY(ExecutablePtr full, engine.compile(graph, packing));
  // The fallback needs a file to stream from. Tiles share their weights, and stay in fp32.
  if (engine.has_fp16() && !packing.file.empty() && !packing.shared &&
      !last_convolutions(graph).empty() && std::ranges::all_of(graph.inputs, is_float_map) &&
      std::ranges::all_of(graph.outputs, is_float_map)) {
    full->keep_weights(0);
    graph.precision = cnn::Precision::fp16;
    HYPS_TRY(const engine::Packing second, packing_for_fp16(packing));
    HYPS_TRY(ExecutablePtr half, engine.compile(graph, second));
    if (agree_on_noise(graph, *half, *full))
      return Network{std::make_unique<FastPart>(std::move(half), std::move(full), indices),
                     arithmetic_name(graph)};
    full->keep_weights(SIZE_MAX);
    graph.precision = cnn::Precision::fp32;
  }
  return Network{std::make_unique<FastPart>(std::move(full), nullptr, indices),
                 arithmetic_name(graph)};
}

}  // namespace hyps::worker

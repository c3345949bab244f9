#include "common/model/engine/integer/softmax.hpp"

#include <algorithm>
#include <array>
#include <cmath>

#include "common/model/engine/vectors.hpp"

namespace hyps::engine {
namespace {

constexpr std::int64_t kSoftmaxChunk = 1024;  // elements; it also limits the number of channels

bool reduces_channels(const Operation* op, cnn::ReduceKernel::Function function) {
  const auto* kernel = op == nullptr ? nullptr : std::get_if<cnn::ReduceKernel>(&op->kernel);
  return kernel != nullptr && kernel->function == function && kernel->begin == 1 &&
         kernel->end == 2;
}

// The only reader of a reduction's result, if it is function(the reduction's input, that result).
const Operation* normalising(const Readers& readers, const Operation& reduction,
                             cnn::BinaryKernel::Function function) {
  const Operation* op = readers.only<cnn::BinaryKernel>(reduction.outputs[0]);
  const bool matches = op != nullptr &&
                       std::get<cnn::BinaryKernel>(op->kernel).function == function &&
                       op->inputs == std::vector{reduction.inputs[0], reduction.outputs[0]};
  return matches ? op : nullptr;
}

// Empty unless the table depends only on the distance of two levels, and all sums are exact.
std::vector<std::int32_t> powers_by_distance(const std::vector<float>& values,
                                             std::int64_t channels,
                                             const cnn::QuantiseKernel& table) {
  constexpr std::int64_t kExactInFloat = 1 << 24;
  const std::int64_t limit = kExactInFloat / channels;
  std::vector<std::int32_t> powers;
  for (std::size_t largest = 0; largest < values.size(); ++largest) {
    for (std::size_t level = 0; level <= largest; ++level) {
      const int index =
          table.input.level_of(values[level] - values[largest]) - cnn::Quantiser::kLowest;
      const float power = table.values[static_cast<std::size_t>(index)];
      if (power != std::rint(power) || power < 0 || power > static_cast<float>(limit)) return {};
      if (level == 0) powers.push_back(static_cast<std::int32_t>(power));
      if (static_cast<float>(powers[largest - level]) != power) return {};
    }
  }
  return powers;
}

}  // namespace

std::optional<LevelSoftmax> find_softmax(const Readers& readers, const Operation& reduction,
                                         const Levels& x) {
  using Reduce = cnn::ReduceKernel::Function;
  using Binary = cnn::BinaryKernel::Function;
  if (!reduces_channels(&reduction, Reduce::maximum) || x.channels > kSoftmaxChunk) return {};
  const Operation* distance = normalising(readers, reduction, Binary::subtract);
  if (distance == nullptr) return {};
  const Operation* table = readers.only<cnn::QuantiseKernel>(distance->outputs[0]);
  if (table == nullptr) return {};
  const auto& uses = readers.of(table->outputs[0]);
  if (uses.size() != 2 || !reduces_channels(uses[0], Reduce::sum)) return {};
  const Operation* quotient = normalising(readers, *uses[0], Binary::divide);
  if (quotient == nullptr) return {};
  const auto output = readers.rounding(quotient->outputs[0]);
  const auto& kernel = std::get<cnn::QuantiseKernel>(table->kernel);
  // Distances have the input's scale. Its lowest value gets the lowest level.
  cnn::Quantiser input{kernel.input.scale, cnn::Quantiser::kHighest};
  input.zero_point += cnn::Quantiser::kLowest - input.level_of(std::ranges::min(x.values));
  auto powers = powers_by_distance(input.values(), x.channels, kernel);
  if (!output || powers.empty() || !is_lossless(x.values, input)) return {};
  return LevelSoftmax{{distance, table, uses[0], quotient}, std::move(powers), input, *output};
}

void add_softmax(Builder& builder, const Levels& to, const Levels& from,
                 const LevelSoftmax& softmax) {
  const auto run = [y = to.map(), x = from.map(), table = softmax.powers, output = softmax.output](
                       const Addresses& addresses, const MapPatch& patch) {
    const std::int64_t channels = x.channels;
    const std::int64_t step = kSoftmaxChunk / channels;
    std::array<float, kSoftmaxChunk> powers{};
    std::array<float, kSoftmaxChunk> sums{};
    for (std::int64_t begin = patch.pixels.begin; begin < patch.pixels.end; begin += step) {
      const std::int64_t pixels = std::min(step, patch.pixels.end - begin);
      for (std::int64_t pixel = 0; pixel < pixels; ++pixel) {
        const auto* levels = reinterpret_cast<const std::int8_t*>(x.at(addresses, begin + pixel));
        std::int8_t largest = cnn::Quantiser::kLowest;
        for (std::int64_t c = 0; c < channels; ++c) largest = std::max(largest, levels[c]);
        float* power = powers.data() + pixel * channels;
        std::int32_t sum = 0;
#pragma GCC unroll 8
        for (std::int64_t c = 0; c < channels; ++c) {
          const std::int32_t entry = table[static_cast<std::size_t>(largest - levels[c])];
          sum += entry;
          power[c] = static_cast<float>(entry);
        }
        std::fill_n(sums.data() + pixel * channels, channels, static_cast<float>(sum));
      }
      vectorised([&, count = pixels * channels, quantiser = output]<int>() {
        auto* __restrict result = reinterpret_cast<std::int8_t*>(y.at(addresses, begin));
        std::transform(
            powers.begin(), powers.begin() + count, sums.begin(), result,
            [quantiser](float power, float sum) { return quantiser.level_of(power / sum); });
      });
    }
  };
  add_pixel_op(builder, {"int8 softmax", 2 * kMoveCost, {to.map(), from.map()}, run});
}

}  // namespace hyps::engine

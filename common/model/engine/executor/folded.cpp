#include "common/model/engine/executor/folded.hpp"

#include "common/model/cnn/fp16.hpp"

namespace hyps::engine {

std::vector<float> folded_weights(const cnn::Graph& graph, const Group& group,
                                  const cnn::Range& outputs) {
  const auto& weights = graph.weights.at(group.head.inputs[1]);
  const auto row = cnn::element_count(weights.shape) / weights.shape[0];
  const auto source =
      cnn::to_fp32(cnn::flat_slice(weights, outputs.begin * row, outputs.size() * row));
  std::vector<float> folded(source.f32().begin(), source.f32().end());
  if (!group.scaling) return folded;
  for (std::size_t i = 0; i < folded.size(); ++i) {
    folded[i] *=
        group.scaling
            ->scale[static_cast<std::size_t>(outputs.begin) + i / static_cast<std::size_t>(row)];
  }
  return folded;
}

std::vector<float> folded_weights_by_tap(const cnn::Graph& graph, const Group& group) {
  const cnn::Shape& shape = graph.weights.at(group.head.inputs[1]).shape;
  const std::vector<float> source = folded_weights(graph, group, {0, shape[0]});
  const auto inputs = static_cast<std::size_t>(shape[1]);
  const std::size_t taps = source.size() / static_cast<std::size_t>(shape[0]) / inputs;
  std::vector<float> packed(source.size());
  for (std::size_t first = 0; first < source.size(); first += taps * inputs) {
    for (std::size_t tap = 0; tap < taps; ++tap) {
      for (std::size_t c = 0; c < inputs; ++c)
        packed[first + tap * inputs + c] = source[first + c * taps + tap];
    }
  }
  return packed;
}

std::vector<float> folded_bias(const cnn::Graph& graph, const Group& group,
                               const cnn::Range& outputs) {
  const auto& inputs = group.head.inputs;
  const auto begin = static_cast<std::size_t>(outputs.begin);
  std::vector<float> bias;
  if (inputs.size() > 2 && !inputs[2].empty()) {
    const auto own =
        graph.weights.at(inputs[2]).f32().subspan(begin, static_cast<std::size_t>(outputs.size()));
    bias.assign(own.begin(), own.end());
  }
  if (!group.scaling) return bias;
  bias.resize(static_cast<std::size_t>(outputs.size()));
  for (std::size_t m = 0; m < bias.size(); ++m) {
    bias[m] = bias[m] * group.scaling->scale[begin + m] + group.scaling->shift[begin + m];
  }
  return bias;
}

}  // namespace hyps::engine

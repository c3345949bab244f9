#include "common/model/onnx/quantise.hpp"

#include <algorithm>
#include <cmath>
#include <utility>

#include "common/model/cnn/fp16.hpp"
#include "common/model/cnn/operator.hpp"
#include "common/model/cnn/weight_scales.hpp"
#include "common/model/onnx/integer_arithmetic.hpp"

namespace hyps::onnx {
namespace {

bool is_float_map(const cnn::Graph& graph, const std::string& name) {
  const auto value = graph.values.find(name);
  return value != graph.values.end() && value->second.type == cnn::DType::f32 &&
         value->second.shape.size() == 4 && !value->second.measured;
}

bool is_quantisable(const cnn::Graph& graph, const cnn::Node& node) {
  return node.op == "Conv" && is_float_map(graph, node.inputs[0]) &&
         std::all_of(node.inputs.begin() + 1, node.inputs.end(),
                     [&](const auto& name) { return name.empty() || graph.is_weight(name); });
}

bool is_sum_of_maps(const cnn::Graph& graph, const cnn::Node& node) {
  return node.op == "Add" && is_float_map(graph, node.inputs[0]) &&
         is_float_map(graph, node.inputs[1]);
}

// Whether the engine applies the node to 8-bit maps without converting them.
bool keeps_8_bits(const cnn::Node& node) {
  static const std::set<std::string> kOperators{
      "Clip", "Concat", "HardSigmoid", "HardSwish", "LeakyRelu", "MaxPool", "Mish",
      "Mul",  "Relu",   "Resize",      "Sigmoid",   "Slice",     "Split"};
  return kOperators.contains(node.op);
}

cnn::Quantiser quantiser_for(const cnn::ValueRange& range) {
  const float low = std::min(range.low, 0.0F);
  const float scale = std::max(std::max(range.high, 0.0F) - low, 1e-6F) / 255;
  return {scale, cnn::Quantiser::kLowest + static_cast<int>(std::lround(-low / scale))};
}

// Marks each value that is to be rounded with a Clip, as the importer does for a QDQ model.
class RoundingMarker {
 public:
  RoundingMarker(const cnn::Graph& graph, const ValueRanges& ranges,
                 const std::set<std::string>& layers, const cnn::InputMeans& means)
      : graph_(graph), ranges_(ranges), layers_(layers), means_(means), marked_(graph) {
    marked_.nodes.clear();
    for (const cnn::Node& node : graph.nodes) {
      if (layers.contains(node.name)) layer_inputs_.insert(node.inputs[0]);
    }
  }

  Result<cnn::Graph> run() {
    for (const cnn::Node& node : graph_.nodes) add(node);
    HYPS_TRY(cnn::Graph graph, with_integer_arithmetic(marked_, rounded_, Rounding::all));
    std::erase_if(graph.weights, [](const auto& one) { return cnn::is_scales_name(one.first); });
    graph.adapts = graph_.adapts;
    HYPS_CHECK(cnn::infer_shapes(graph));
    HYPS_CHECK(cnn::fold_constants(graph));
    return graph;
  }

 private:
  void add(cnn::Node node) {
    const bool is_layer = layers_.contains(node.name);
    const bool reads_8_bits = std::ranges::all_of(node.inputs, [&](const std::string& input) {
      return input.empty() || graph_.is_weight(input) || small_.contains(input);
    });
    // One float branch must not turn all later sums of a residual network into floats.
    const auto is_small = [&](const std::string& input) { return small_.contains(input); };
    const auto has_range = [&](const std::string& input) {
      return is_small(input) || ranges_.contains(input);
    };
    const bool is_sum = is_sum_of_maps(graph_, node) &&
                        std::ranges::any_of(node.inputs, is_small) &&
                        std::ranges::all_of(node.inputs, has_range);
    if (is_layer) round_weights(node);
    if (is_layer || is_sum) round_input(node.inputs[0]);
    if (is_sum) round_input(node.inputs[1]);
    if (!is_layer && !is_sum && !(reads_8_bits && keeps_8_bits(node))) {
      return marked_.nodes.push_back(node);
    }
    const std::size_t index = marked_.nodes.size();
    marked_.nodes.push_back(node);
    for (std::size_t i = 0; i < node.outputs.size(); ++i) {
      const std::string& output = node.outputs[i];
      small_.insert(output);
      if (!is_layer && !is_sum && !layer_inputs_.contains(output)) continue;
      // All readers get the rounded value, so that its producer can write it in that form.
      const std::string exact = marked_.nodes[index].outputs[i] = unused_name(output + "/exact");
      mark(exact, output, output);
    }
  }

  // Gives the layer weights that are multiples of one scale for each output channel.
  void round_weights(cnn::Node& node) {
    const cnn::Tensor exact = cnn::to_fp32(graph_.weights.at(node.inputs[1]));
    const cnn::Shape& shape = exact.shape;
    const auto outputs = static_cast<std::size_t>(shape[0]);
    const auto inputs = static_cast<std::size_t>(shape[1]);
    const auto taps = static_cast<std::size_t>(shape[2] * shape[3]);
    const auto channels = static_cast<std::size_t>(graph_.value(node.inputs[0]).shape[1]);
    const auto means =
        means_.contains(node.name) ? means_.at(node.name) : std::vector<float>(channels);
    std::vector<float> biases(outputs);
    node.inputs.resize(3);
    if (!node.inputs[2].empty())
      std::ranges::copy(graph_.weights.at(node.inputs[2]).f32(), biases.begin());
    std::vector<std::int8_t> levels(inputs * taps);
    std::vector<float> rounded;
    rounded.reserve(exact.f32().size());
    std::vector<float> scales(outputs);
    for (std::size_t m = 0; m < outputs; ++m) {
      const auto filter = exact.f32().subspan(m * levels.size(), levels.size());
      const std::size_t group = m * (channels / inputs) / outputs;
      scales[m] = cnn::round_filter(filter, taps, /*limits_pairs=*/channels == inputs, levels);
      biases[m] += cnn::lost_by_rounding(filter, levels, scales[m],
                                         std::span(means).subspan(group * inputs, inputs));
      for (const std::int8_t level : levels)
        rounded.push_back(static_cast<float>(level) * scales[m]);
    }
    node.inputs[1] = unused_name(node.name + "/rounded weights");
    node.inputs[2] = unused_name(node.name + "/corrected biases");
    marked_.weights[node.inputs[1]] = cnn::Tensor::floats(shape, std::move(rounded));
    marked_.weights[node.inputs[2]] = cnn::Tensor::floats({shape[0]}, std::move(biases));
    marked_.weights[cnn::scales_name(node.inputs[1])] =
        cnn::Tensor::floats({shape[0], 1, 1, 1}, std::move(scales));
  }

  // Other readers of a float map keep its precision.
  void round_input(std::string& input) {
    if (small_.contains(input)) return;
    const std::string exact = std::exchange(input, unused_name(input + "/rounded"));
    if (!rounded_.contains(input)) mark(exact, input, exact);
  }

  void mark(const std::string& from, const std::string& to, const std::string& measured) {
    rounded_[to] = quantiser_for(ranges_.at(measured));
    marked_.nodes.push_back({"Clip", to + "/round", {from}, {to}, {}});
  }

  [[nodiscard]] std::string unused_name(std::string name) const {
    while (graph_.values.contains(name) || graph_.is_weight(name)) name += '_';
    return name;
  }

  const cnn::Graph& graph_;
  const ValueRanges& ranges_;
  const std::set<std::string>& layers_;
  const cnn::InputMeans& means_;
  cnn::Graph marked_;
  std::set<std::string> layer_inputs_;
  std::set<std::string> small_;  // The maps that have 8 bits per element.
  QuantisedValues rounded_;
};

}  // namespace

std::set<std::string> quantisable_layers(const cnn::Graph& graph) {
  std::set<std::string> layers;
  for (const cnn::Node& node : graph.nodes) {
    if (is_quantisable(graph, node)) layers.insert(node.name);
  }
  return layers;
}

std::vector<cnn::Value> values_to_calibrate(const cnn::Graph& graph) {
  std::vector<cnn::Value> values;
  std::set<std::string> seen;
  for (const cnn::Node& node : graph.nodes) {
    const bool is_layer = is_quantisable(graph, node);
    if (!is_layer && !is_sum_of_maps(graph, node)) continue;
    if (is_layer && seen.insert(node.inputs[0]).second)
      values.push_back(graph.value(node.inputs[0]));
    if (seen.insert(node.outputs[0]).second) values.push_back(graph.value(node.outputs[0]));
  }
  return values;
}

cnn::ValueRange useful_range(const cnn::Graph& graph, const std::string& value) {
  cnn::ValueRange range{-INFINITY, INFINITY};
  if (std::ranges::count(graph.outputs, value, &cnn::Value::name) > 0) return range;
  std::multiset<std::string> readers;
  cnn::Kernel kernel;
  for (const cnn::Node& node : graph.nodes) {
    if (std::ranges::count(node.inputs, value) == 0) continue;
    readers.insert(node.op);
    kernel = cnn::acting_operator(graph, node)->kernel(cnn::context_of(graph, node));
  }
  const auto* clip = std::get_if<cnn::UnaryKernel>(&kernel);
  if (readers == std::multiset<std::string>{"Clip"} && clip != nullptr)
    return {clip->alpha, clip->beta};
  if (readers == std::multiset<std::string>{"Relu"}) range.low = 0;
  if (readers == std::multiset<std::string>{"HardSwish"}) range.low = -3;
  if (readers == std::multiset<std::string>{"Mul", "Sigmoid"}) range.low = -7;
  return range;
}

Result<cnn::Graph> quantise(const cnn::Graph& graph, const ValueRanges& ranges,
                            const std::set<std::string>& layers, const cnn::InputMeans& means) {
  return RoundingMarker(graph, ranges, layers, means).run();
}

}  // namespace hyps::onnx

#include "common/model/onnx/quantise.hpp"

#include <algorithm>
#include <cmath>

#include "common/model/cnn/fp16.hpp"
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

cnn::Quantiser quantiser_for(const ValueRange& range) {
  const float low = std::min(range.low, 0.0F);
  const float scale = std::max(std::max(range.high, 0.0F) - low, 1e-6F) / 255;
  return {scale, cnn::Quantiser::kLowest + static_cast<int>(std::lround(-low / scale))};
}

// Below this value, the activation that reads `value` is practically constant.
float lowest_useful(const cnn::Graph& graph, const std::string& value) {
  std::multiset<std::string> readers;
  for (const cnn::Node& node : graph.nodes) {
    if (std::ranges::count(node.inputs, value) > 0) readers.insert(node.op);
  }
  if (std::ranges::count(graph.outputs, value, &cnn::Value::name) > 0) return -INFINITY;
  if (readers == std::multiset<std::string>{"Relu"}) return 0;
  if (readers == std::multiset<std::string>{"HardSwish"}) return -3;
  return readers == std::multiset<std::string>{"Mul", "Sigmoid"} ? -7 : -INFINITY;
}

// One scale for each output channel.
cnn::Tensor scales_of(const cnn::Tensor& weights) {
  const auto channels = static_cast<std::size_t>(weights.shape[0]);
  const std::size_t depth = weights.f32().size() / channels;
  std::vector<float> scales(channels, 1e-20F);
  for (std::size_t i = 0; i < weights.f32().size(); ++i) {
    scales[i / depth] = std::max(scales[i / depth], std::abs(weights.f32()[i]) / INT8_MAX);
  }
  return cnn::Tensor::floats({weights.shape[0], 1, 1, 1}, std::move(scales));
}

// Marks each value that is to be rounded with a Clip, as the importer does for a QDQ model.
class RoundingMarker {
 public:
  RoundingMarker(const cnn::Graph& graph, const ValueRanges& ranges,
                 const std::set<std::string>& layers)
      : graph_(graph), ranges_(ranges), layers_(layers), marked_(graph) {
    marked_.nodes.clear();
    for (const cnn::Node& node : graph.nodes) {
      if (layers.contains(node.name)) layer_inputs_.insert(node.inputs[0]);
    }
  }

  Result<cnn::Graph> run() {
    for (const cnn::Node& node : graph_.nodes) add(node);
    HYPS_TRY(cnn::Graph graph, with_integer_arithmetic(marked_, rounded_, Rounding::all));
    std::erase_if(graph.weights, [](const auto& one) { return cnn::is_scales_name(one.first); });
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
    const bool is_sum = reads_8_bits && is_sum_of_maps(graph_, node);
    if (is_layer) prepare_layer(node);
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

  void prepare_layer(cnn::Node& node) {
    cnn::Tensor& weights = marked_.weights.at(node.inputs[1]);
    weights = cnn::to_fp32(weights);
    marked_.weights[cnn::scales_name(node.inputs[1])] = scales_of(weights);
    const std::string input = node.inputs[0];
    if (small_.contains(input)) return;
    // Other readers of a float map keep its precision.
    node.inputs[0] = unused_name(input + "/rounded");
    if (!rounded_.contains(node.inputs[0])) mark(input, node.inputs[0], input);
  }

  void mark(const std::string& from, const std::string& to, const std::string& measured) {
    ValueRange range = ranges_.at(measured);
    if (to == measured) range.low = std::max(range.low, lowest_useful(graph_, measured));
    rounded_[to] = quantiser_for(range);
    marked_.nodes.push_back({"Clip", to + "/round", {from}, {to}, {}});
  }

  [[nodiscard]] std::string unused_name(std::string name) const {
    while (graph_.values.contains(name) || graph_.is_weight(name)) name += '_';
    return name;
  }

  const cnn::Graph& graph_;
  const ValueRanges& ranges_;
  const std::set<std::string>& layers_;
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

Result<cnn::Graph> quantise(const cnn::Graph& graph, const ValueRanges& ranges,
                            const std::set<std::string>& layers) {
  return RoundingMarker(graph, ranges, layers).run();
}

}  // namespace hyps::onnx

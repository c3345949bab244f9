#include "common/model/cnn/dynamic_layers.hpp"

#include <algorithm>

#include "common/model/cnn/absorb_norms.hpp"
#include "common/model/cnn/fp16.hpp"
#include "common/model/cnn/operator.hpp"

namespace hyps::cnn {
namespace {

// With fewer products for each element that it reads or writes, a layer gains less than the
// rounding costs.
constexpr std::int64_t kMinProductsPerElement = 32;

struct LayerWeights {
  Tensor tensor;
  bool has_output_rows = true;  // Otherwise, each output is a column.

  [[nodiscard]] std::int64_t outputs() const { return tensor.shape[has_output_rows ? 0 : 1]; }
  [[nodiscard]] std::int64_t depth() const { return element_count(tensor.shape) / outputs(); }
  [[nodiscard]] Shape shape() const {
    return has_output_rows ? tensor.shape : Shape{outputs(), depth()};
  }

  // The weights of these outputs, one output after another.
  [[nodiscard]] Tensor filters(std::int64_t first, std::int64_t count) const {
    const std::int64_t length = depth();
    if (has_output_rows) return to_fp32(flat_slice(tensor, first * length, count * length));
    std::vector<float> all(static_cast<std::size_t>(count * length));
    for (std::int64_t k = 0; k < length; ++k) {
      const Tensor row = to_fp32(flat_slice(tensor, k * outputs() + first, count));
      float* to = all.data() + k;
      const auto spread = [&](auto values) {
        for (std::int64_t m = 0; m < count; ++m) to[m * length] = values.data()[m];
      };
      row.type == DType::i8 ? spread(row.values<std::int8_t>()) : spread(row.f32());
    }
    return Tensor::floats({count * length}, std::move(all));
  }
};

std::optional<LayerWeights> weights_if_candidate(const Graph& graph, const Node& node) {
  const bool is_conv = node.op == "Conv";
  if (!is_conv && node.op != "Gemm" && node.op != "MatMul" && node.op != "Int8MatMul") return {};
  const NodeContext context = context_of(graph, node);
  if (context.constants[0] != nullptr || context.constants[1] == nullptr ||
      graph.value(node.outputs[0]).measured || context.inputs[0].bytes() == 0 ||
      context.inputs[1].bytes() == 0 || context.shape(0).size() < 2 ||
      context.shape(1).size() != (is_conv ? 4U : 2U) || context.integer("group", 1) != 1 ||
      context.integer("transA", 0) != 0 || context.real("alpha", 1) != 1 ||
      context.real("beta", 1) != 1) {
    return {};
  }
  LayerWeights weights{*context.constants[1], is_conv || context.integer("transB", 0) != 0};
  const std::int64_t outputs = weights.outputs();
  const std::int64_t depth = weights.depth();
  const bool has_odd_bias =
      context.has_input(2) &&
      (context.constants[2] == nullptr ||
       (context.shape(2) != Shape{outputs} && context.shape(2) != Shape{1, outputs}));
  if (has_odd_bias || depth > IntegerConvKernel::kMaxProducts ||
      depth * outputs < kMinProductsPerElement * (depth + outputs)) {
    return {};
  }
  return weights;
}

std::string add_operand(Graph& graph, std::string name, Tensor tensor) {
  while (graph.is_weight(name) || graph.values.contains(name)) name += '_';
  graph.weights[name] = std::move(tensor);
  return name;
}

void make_dynamic(Graph& graph, Node& node, const LayerWeights& weights,
                  std::span<const float> means) {
  constexpr std::int64_t kBlock = 64;  // Of outputs, which are transposed together.
  const Shape shape = weights.shape();
  const auto depth = static_cast<std::size_t>(weights.depth());
  std::vector<std::int8_t> levels(static_cast<std::size_t>(element_count(shape)));
  std::vector<float> scales;
  std::vector<float> biases(static_cast<std::size_t>(shape[0]));
  if (node.inputs.size() > 2 && !node.inputs[2].empty())
    std::ranges::copy(graph.weights.at(node.inputs[2]).f32(), biases.begin());
  for (std::int64_t first = 0; first < shape[0]; first += kBlock) {
    const Tensor block = weights.filters(first, std::min(kBlock, shape[0] - first));
    for (auto rest = block.f32(); !rest.empty(); rest = rest.subspan(depth)) {
      const auto filter = rest.first(depth);
      const auto own = std::span(levels).subspan(scales.size() * depth, depth);
      scales.push_back(round_filter(filter, depth / static_cast<std::size_t>(shape[1]),
                                    /*limits_pairs=*/true, own));
      biases[scales.size() - 1] += lost_by_rounding(filter, own, scales.back(), means);
    }
  }
  node.inputs = {
      node.inputs[0],
      add_operand(graph, node.name + "/weights", {DType::i8, shape, Blob::of(std::move(levels))}),
      add_operand(graph, node.name + "/biases", Tensor::floats({shape[0]}, std::move(biases))),
      add_operand(graph, node.name + "/scales", Tensor::floats({shape[0]}, std::move(scales)))};
  node.attributes.erase("group");
  if (node.op != "Conv") node.attributes.clear();
  node.op = node.op == "Conv" ? "DynamicConv" : "DynamicMatMul";
}

}  // namespace

std::set<std::string> dynamic_candidates(const Graph& graph) {
  std::set<std::string> names;
  for (const Node& node : graph.nodes) {
    if (weights_if_candidate(graph, node)) names.insert(node.name);
  }
  return names;
}

Result<Graph> with_dynamic_layers(Graph graph, const std::set<std::string>& layers,
                                  const InputMeans& means) {
  for (Node& node : graph.nodes) {
    if (!layers.contains(node.name)) continue;
    const auto own = means.find(node.name);
    if (const auto weights = weights_if_candidate(graph, node))
      make_dynamic(graph, node, *weights,
                   own == means.end() ? std::span<const float>() : own->second);
  }
  absorb_constants(graph);
  HYPS_CHECK(fold_constants(graph));
  HYPS_CHECK(infer_shapes(graph));
  return graph;
}

bool has_int8_layers(const Graph& graph) {
  return std::ranges::any_of(graph.nodes, [](const Node& node) {
    return node.op == "IntegerConv" || node.op == "DynamicConv" || node.op == "DynamicMatMul";
  });
}

}  // namespace hyps::cnn

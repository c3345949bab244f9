#include "common/model/cnn/absorb_norms.hpp"

#include <utility>

#include "common/model/cnn/affine.hpp"
#include "common/model/cnn/fp16.hpp"
#include "common/model/cnn/operator.hpp"
#include "common/model/cnn/weight_scales.hpp"

namespace hyps::cnn {

namespace {

// How often each value or weight is read, a graph's output once more.
std::map<std::string, int> count_readers(const Graph& graph) {
  std::map<std::string, int> readers;
  for (const Value& output : graph.outputs) ++readers[output.name];
  for (const Node& node : graph.nodes) {
    for (const std::string& input : node.inputs) ++readers[input];
  }
  return readers;
}

class Absorber {
 public:
  Absorber(Graph& graph, bool takes_arithmetic)
      : graph_(graph), takes_arithmetic_(takes_arithmetic), readers_(count_readers(graph)) {}

  void run() {
    for (Node& node : std::exchange(graph_.nodes, {})) {
      const Kernel kernel = acting_operator(graph_, node)->kernel(context_of(graph_, node));
      const auto host = host_of(node);
      if (const auto norm =
              host == hosts_.end() ? std::nullopt : affine_of(node, kernel, host->second)) {
        Node& convolution = graph_.nodes[host->second];
        scale_weights(convolution, *norm);
        scale_bias(convolution, *norm);
        convolution.outputs[0] = node.outputs[0];
        note_host(host->second);
        continue;
      }
      graph_.nodes.push_back(std::move(node));
      if (std::holds_alternative<ConvKernel>(kernel) ||
          std::holds_alternative<DynamicKernel>(kernel))
        note_host(graph_.nodes.size() - 1);
    }
  }

 private:
  using Hosts = std::map<std::string, std::size_t>;

  [[nodiscard]] Hosts::const_iterator host_of(const Node& node) const {
    if (node.inputs.empty()) return hosts_.end();
    return hosts_.find(graph_.is_weight(node.inputs[0]) ? node.inputs.back() : node.inputs[0]);
  }

  // What the node does to each output channel of its host.
  [[nodiscard]] std::optional<AffineKernel> affine_of(const Node& node, const Kernel& kernel,
                                                      std::size_t host) const {
    const Node& layer = graph_.nodes[host];
    const std::size_t axis =
        layer.op == "DynamicMatMul" ? graph_.value(layer.outputs[0]).shape.size() - 1 : 1;
    const auto* binary = std::get_if<BinaryKernel>(&kernel);
    if (binary != nullptr && takes_arithmetic_)
      return as_affine(graph_, binary->function, node.inputs, axis);
    const auto* norm = std::get_if<AffineKernel>(&kernel);
    return norm != nullptr && axis == 1 ? std::optional(*norm) : std::nullopt;
  }

  // A dynamic layer has its scales after its bias.
  static const std::string& scaled_input(const Node& layer) {
    return layer.inputs[layer.op == "Conv" ? 1 : 3];
  }

  void note_host(std::size_t index) {
    const Node& node = graph_.nodes[index];
    const bool has_bias = node.inputs.size() > 2 && !node.inputs[2].empty();
    const bool constant =
        graph_.is_weight(node.inputs[1]) && (!has_bias || graph_.is_weight(node.inputs[2]));
    const bool alone = readers_[node.outputs[0]] == 1 && readers_[scaled_input(node)] == 1;
    const bool quantised = find_scales(graph_, node.inputs[1]) != nullptr;
    if (constant && alone && !quantised) hosts_[node.outputs[0]] = index;
  }

  void scale_weights(const Node& convolution, const AffineKernel& norm) {
    Tensor& weights = graph_.weights.at(scaled_input(convolution));
    weights = to_fp32(weights);
    const auto all = weights.f32();
    std::vector<float> scaled(all.begin(), all.end());
    const std::size_t row = scaled.size() / norm.scale.size();
    for (std::size_t i = 0; i < scaled.size(); ++i) scaled[i] *= norm.scale[i / row];
    weights = Tensor::floats(weights.shape, std::move(scaled));
  }

  void scale_bias(Node& convolution, const AffineKernel& norm) {
    std::vector<float> bias = norm.shift;
    if (convolution.inputs.size() < 3) convolution.inputs.resize(3);
    std::string& name = convolution.inputs[2];
    if (!name.empty()) {
      const auto own = graph_.weights.at(name).f32();
      for (std::size_t i = 0; i < bias.size(); ++i) bias[i] += own[i] * norm.scale[i];
    }
    name = new_name();  // others may read the old one
    graph_.weights[name] = Tensor::floats({static_cast<std::int64_t>(bias.size())}, bias);
  }

  std::string new_name() {
    while (true) {
      std::string name = "bias_" + std::to_string(names_++);
      if (!readers_.contains(name) && !graph_.values.contains(name) && !graph_.is_weight(name)) {
        return name;
      }
    }
  }

  Graph& graph_;
  const bool takes_arithmetic_;
  std::map<std::string, int> readers_;
  Hosts hosts_;  // by what they give: convolutions that may take more
  int names_ = 0;
};

}  // namespace

void absorb_norms(Graph& graph) { Absorber(graph, /*takes_arithmetic=*/false).run(); }

void absorb_constants(Graph& graph) { Absorber(graph, /*takes_arithmetic=*/true).run(); }

}  // namespace hyps::cnn

#include "common/plan/profile/layer.hpp"

#include <algorithm>
#include <set>
#include <variant>

#include "common/model/cnn/fp16.hpp"
#include "common/model/cnn/operator.hpp"
#include "common/model/engine/fusion.hpp"
#include "common/model/engine/program.hpp"

namespace hyps::profile {

namespace {

using engine::Group;

constexpr std::int64_t kPictureChannels = 4;

double product(const std::vector<std::int64_t>& values) {
  double all = 1;
  for (const std::int64_t value : values) all *= static_cast<double>(value);
  return all;
}

// Of the axes behind batch and channels.
double pixels_of(const cnn::Shape& shape) {
  return shape.size() < 3 ? 1 : product({shape.begin() + 2, shape.end()});
}

double channels_of(const cnn::Shape& shape) {
  return shape.size() < 2 ? product(shape) : static_cast<double>(shape[1]);
}

bool is_dense(const cnn::Window& window) {
  const auto is_one = [](std::int64_t value) { return value == 1; };
  return std::all_of(window.strides.begin(), window.strides.end(), is_one) &&
         std::all_of(window.dilations.begin(), window.dilations.end(), is_one);
}

// Comparing and multiplying is all it takes.
bool is_plain(const cnn::UnaryKernel& kernel) {
  using Function = cnn::UnaryKernel::Function;
  switch (kernel.function) {
    case Function::relu:
    case Function::leaky_relu:
    case Function::clip:
    case Function::abs:
    case Function::sqrt:
    case Function::hard_swish:
    case Function::hard_sigmoid:
      return true;
    default:
      return false;
  }
}

// oneDNN has no direct kernel for windows that are as wide and reach beyond the map: it computes
// products, and leaves the result as ONNX has it.
bool is_by_products(const cnn::ConvKernel& kernel, const cnn::Shape& weights) {
  const auto reaches = [](std::int64_t pad) { return pad > 0; };
  const auto& pads = kernel.window.pads_begin;
  return kernel.groups == 1 && weights[1] <= kPictureChannels && kernel.window.kernel.back() > 7 &&
         std::any_of(pads.begin(), pads.end(), reaches);
}

// Winograd's, which takes half the time, is for full vectors, and for maps that give it enough
// tiles.
bool is_by_winograd(const cnn::Shape& weights, const cnn::Shape& output) {
  constexpr std::int64_t kVector = 16;
  constexpr double kLeastPixels = 100;
  return weights[0] % kVector == 0 && weights[1] % kVector == 0 &&
         pixels_of(output) >= kLeastPixels;
}

bool is_recurrent(const cnn::Node& node) {
  return node.op == "LSTM" || node.op == "GRU" || node.op == "RNN";
}

// Each is computed by kernels of its own, so its time follows a rule of its own.
struct KindOf {
  const cnn::Graph& graph;
  const engine::Operation& operation;

  std::string operator()(const cnn::ConvKernel& kernel) const {
    const cnn::Shape& weights = shape(1);
    if (kernel.groups > 1 && weights[1] == 1) return "convolution depthwise";
    if (kernel.groups > 1) return "convolution grouped";
    if (is_by_products(kernel, weights)) return "convolution of a picture by products";
    if (weights[1] <= kPictureChannels) return "convolution of a picture";
    const auto& window = kernel.window.kernel;
    const bool is_square = window == std::vector<std::int64_t>(2, 3);
    if (is_square && is_dense(kernel.window)) {
      return is_by_winograd(weights, output()) ? "convolution 3x3" : "convolution 3x3 direct";
    }
    return product(window) == 1 ? "convolution 1x1" : "convolution";
  }
  // Profiles have no integer probes, so these are estimated as their float counterparts.
  std::string operator()(const cnn::IntegerConvKernel& kernel) const {
    return (*this)(kernel.conv);
  }
  std::string operator()(const cnn::DynamicKernel& kernel) const {
    return kernel.conv ? (*this)(*kernel.conv) : (*this)(cnn::MatMulKernel{});
  }
  std::string operator()(const cnn::QuantiseKernel&) const { return "activation"; }
  std::string operator()(const cnn::DeconvKernel&) const { return "convolution transposed"; }
  std::string operator()(const cnn::PoolKernel& kernel) const {
    if (pixels_of(output()) == 1) return "pooling global";
    return kernel.kind == cnn::PoolKernel::Kind::max ? "pooling" : "pooling average";
  }
  std::string operator()(const cnn::MatMulKernel&) const { return "fully connected"; }
  std::string operator()(const cnn::UnaryKernel& kernel) const {
    return is_plain(kernel) ? "activation" : "activation by powers";
  }
  std::string operator()(const cnn::PReluKernel&) const { return "activation"; }
  std::string operator()(const cnn::AffineKernel&) const { return "batch norm"; }
  std::string operator()(const cnn::SoftmaxKernel&) const { return "softmax"; }
  std::string operator()(const cnn::ExpectationKernel&) const { return "softmax"; }
  std::string operator()(const cnn::BinaryKernel&) const { return "sum"; }
  std::string operator()(const cnn::ConcatKernel&) const { return "concatenation"; }
  std::string operator()(const cnn::LrnKernel&) const { return "normalisation across channels"; }
  std::string operator()(const cnn::StridedKernel&) const { return "copy"; }
  std::string operator()(const cnn::PadKernel&) const { return "copy"; }
  std::string operator()(const cnn::ResizeKernel&) const { return "resize"; }
  std::string operator()(const cnn::ReduceKernel&) const { return "reduction"; }
  std::string operator()(const cnn::LayerNormKernel&) const { return "layer norm"; }
  std::string operator()(const cnn::ViewKernel&) const { return {}; }
  std::string operator()(const cnn::ReferenceKernel&) const {
    const cnn::Node& node = graph.nodes[operation.node];
    if (is_recurrent(node)) return "recurrent";
    return node.op == "ArgMax" ? "argmax" : "reference " + node.op;
  }

  [[nodiscard]] const cnn::Shape& shape(std::size_t input) const {
    const std::string& name = operation.inputs[input];
    const auto weight = graph.weights.find(name);
    return weight != graph.weights.end() ? weight->second.shape : graph.value(name).shape;
  }
  [[nodiscard]] const cnn::Shape& output() const {
    return graph.value(operation.outputs.front()).shape;
  }
};

const cnn::ConvKernel* conv_of(const cnn::Kernel& kernel) {
  if (const auto* integer = std::get_if<cnn::IntegerConvKernel>(&kernel)) return &integer->conv;
  const auto* dynamic = std::get_if<cnn::DynamicKernel>(&kernel);
  if (dynamic != nullptr && dynamic->conv) return &*dynamic->conv;
  return std::get_if<cnn::ConvKernel>(&kernel);
}

const cnn::Window* window_of(const cnn::Kernel& kernel) {
  if (const auto* conv = conv_of(kernel)) return &conv->window;
  if (const auto* deconv = std::get_if<cnn::DeconvKernel>(&kernel)) return &deconv->window;
  if (const auto* pool = std::get_if<cnn::PoolKernel>(&kernel)) return &pool->window;
  return nullptr;
}

double groups_of(const cnn::Kernel& kernel) {
  const auto* conv = conv_of(kernel);
  return conv == nullptr ? 1 : static_cast<double>(conv->groups);
}

// 0: none; 1: a plain function; 2: another one.
double activation_of(const Group& group) {
  for (const engine::PostOp& post : group.post) {
    if (post.kind == engine::PostOp::Kind::unary) return is_plain(post.unary) ? 1 : 2;
  }
  return 0;
}

bool adds_residual(const Group& group) {
  return std::any_of(group.post.begin(), group.post.end(), [](const engine::PostOp& post) {
    return post.kind == engine::PostOp::Kind::add;
  });
}

// A sequence has its neurons on the last axis. They count as channels, and its steps as pixels.
cnn::Shape as_map(const cnn::Shape& sequence) {
  if (sequence.empty() || sequence.back() == 0) return sequence;
  return {1, sequence.back(), cnn::element_count(sequence) / sequence.back()};
}

Layer layer_of(const cnn::Graph& graph, const Group& group, std::string kind) {
  const engine::Operation& head = group.head;
  Layer layer;
  layer.kind = std::move(kind);
  layer.nodes.push_back(head.node);
  for (const auto& operation : group.absorbed) layer.nodes.push_back(operation.node);
  double map_bytes = 0;
  double weight_bytes = 0;
  cnn::Shape input;
  for (const std::string& name : head.inputs) {
    if (name.empty()) continue;
    const auto weight = graph.weights.find(name);
    if (weight != graph.weights.end()) {
      const cnn::Value computed{name, cnn::computed_type(weight->second.type),
                                weight->second.shape};
      weight_bytes += static_cast<double>(computed.bytes());
      continue;
    }
    const cnn::Value& value = graph.value(name);
    if (input.empty()) input = value.shape;
    map_bytes += static_cast<double>(value.bytes());
  }
  const cnn::Value& output = graph.value(group.outputs().front());
  map_bytes += static_cast<double>(output.bytes());
  cnn::Shape result = output.shape;
  if (is_recurrent(graph.nodes[head.node])) {
    input = as_map(input);
    result = as_map(result);
  }
  const cnn::Window* window = window_of(head.kernel);
  const auto sum = [](const std::vector<std::int64_t>& values) {
    double all = 0;
    for (const std::int64_t value : values) all += static_cast<double>(value);
    return all;
  };
  const bool has_bias = head.inputs.size() > (is_recurrent(graph.nodes[head.node]) ? 3U : 2U) ||
                        group.scaling.has_value();
  layer.features = {static_cast<double>(cnn::cost_of(graph, graph.nodes[head.node]).flops),
                    map_bytes,
                    weight_bytes,
                    channels_of(input),
                    channels_of(result),
                    pixels_of(input),
                    pixels_of(result),
                    window == nullptr ? 1 : product(window->kernel),
                    window == nullptr ? 1 : product(window->strides),
                    window == nullptr ? 0 : sum(window->pads_begin) + sum(window->pads_end),
                    groups_of(head.kernel),
                    has_bias ? 1.0 : 0.0,
                    activation_of(group),
                    adds_residual(group) ? 1.0 : 0.0};
  return layer;
}

// Values that lie as ONNX has them, where the engine has no fast kernels for them: what references
// make, and what is made of that until a convolution or product gives it another layout.
class PlainValues {
 public:
  explicit PlainValues(const cnn::Graph& graph) : graph_(graph) {}

  // Whether the group reads one.
  bool takes(const Group& group) {
    const bool reads = std::any_of(group.head.inputs.begin(), group.head.inputs.end(),
                                   [&](const std::string& name) { return plain_.contains(name); });
    const cnn::Kernel& kernel = group.head.kernel;
    const bool arranges = conv_of(kernel) != nullptr ||
                          std::holds_alternative<cnn::DeconvKernel>(kernel) ||
                          std::holds_alternative<cnn::MatMulKernel>(kernel);
    const bool is_left = std::holds_alternative<cnn::ReferenceKernel>(kernel) || is_product(group);
    if (is_left || (reads && !arranges)) {
      plain_.insert(group.outputs().begin(), group.outputs().end());
    }
    return reads && !arranges;
  }

 private:
  [[nodiscard]] bool is_product(const Group& group) const {
    const auto* conv = std::get_if<cnn::ConvKernel>(&group.head.kernel);
    if (conv == nullptr) return false;
    const auto weights = graph_.weights.find(group.head.inputs[1]);
    return weights != graph_.weights.end() && is_by_products(*conv, weights->second.shape);
  }

  const cnn::Graph& graph_;
  std::set<std::string> plain_;
};

}  // namespace

Result<std::vector<Layer>> layers_of(const cnn::Graph& graph) {
  HYPS_TRY(engine::Program program, engine::lower(graph));
  program = engine::fuse(graph, std::move(program));
  std::vector<Layer> layers;
  PlainValues plain(graph);
  for (const Group& group : program) {
    std::string kind = std::visit(KindOf{graph, group.head}, group.head.kernel);
    const bool is_reference = std::holds_alternative<cnn::ReferenceKernel>(group.head.kernel);
    if (plain.takes(group) && !kind.empty() && !is_reference) kind += " of plain maps";
    // Its parts were written where they belong (engine/joins.hpp).
    if (kind == "concatenation") kind.clear();
    if (!kind.empty()) layers.push_back(layer_of(graph, group, std::move(kind)));
  }
  return layers;
}

Features features_of(const Layer& layer, const Load& load) {
  Features features{};
  auto* const next = std::copy(layer.features.begin(), layer.features.end(), features.begin());
  const std::array<double, kLoadFeatures.size()> dynamic{load.left, load.system, load.free_bytes,
                                                         load.used_bytes};
  std::copy(dynamic.begin(), dynamic.end(), next);
  return features;
}

}  // namespace hyps::profile

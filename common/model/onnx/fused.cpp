#include "common/model/onnx/fused.hpp"

#include <algorithm>
#include <map>
#include <numbers>
#include <string>
#include <vector>

namespace hyps::onnx {

namespace {

using ::onnx::AttributeProto;
using ::onnx::GraphProto;
using ::onnx::NodeProto;

const AttributeProto* find(const NodeProto& node, const std::string& name) {
  for (const AttributeProto& attribute : node.attribute()) {
    if (attribute.name() == name) return &attribute;
  }
  return nullptr;
}

// Writes, into the graph, the nodes that take one's place. The last one gives its output.
class Parts {
 public:
  Parts(const NodeProto& whole, int opset, GraphProto& graph)
      : whole_(whole), opset_(opset), graph_(graph) {}

  // Its output has a name made of the whole's.
  NodeProto& add(const std::string& op, const std::vector<std::string>& inputs) {
    last_ = graph_.add_node();
    last_->set_op_type(op);
    for (const std::string& input : inputs) last_->add_input(input);
    last_->add_output(new_name(op));
    return *last_;
  }

  std::string constant(float value) {
    ::onnx::TensorProto& weight = *graph_.add_initializer();
    weight.set_name(new_name("constant"));
    weight.set_data_type(::onnx::TensorProto::FLOAT);
    weight.add_float_data(value);
    return weight.name();
  }

  void activate(const std::string& function, const std::vector<float>& parameters) {
    const std::string input = output();
    if (function == "Clip" && opset_ >= 11) {
      std::vector<std::string> inputs{input};
      for (const float bound : parameters) inputs.push_back(constant(bound));
      add(function, inputs);
      return;
    }
    const std::vector<const char*> names = function == "Clip"
                                               ? std::vector<const char*>{"min", "max"}
                                               : std::vector<const char*>{"alpha", "beta"};
    NodeProto& node = add(function, {input});
    for (std::size_t i = 0; i < std::min(parameters.size(), names.size()); ++i) {
      AttributeProto& attribute = *node.add_attribute();
      attribute.set_name(names[i]);
      attribute.set_type(AttributeProto::FLOAT);
      attribute.set_f(parameters[i]);
    }
  }

  [[nodiscard]] const std::string& output() const { return last_->output(0); }
  void finish() { last_->set_output(0, whole_.output(0)); }

 private:
  std::string new_name(const std::string& what) {
    return whole_.output(0) + "/" + what + (count_++ == 0 ? "" : std::to_string(count_));
  }

  const NodeProto& whole_;
  int opset_;
  GraphProto& graph_;
  NodeProto* last_ = nullptr;
  int count_ = 0;
};

// The operator under its own name, with the first `inputs` inputs.
void add_plain(const NodeProto& node, const std::string& op, int inputs, Parts& parts) {
  const auto& all = node.input();
  const int count = std::min(inputs, all.size());
  NodeProto& plain = parts.add(op, {all.begin(), all.begin() + count});
  plain.set_name(node.name());
  for (const AttributeProto& attribute : node.attribute()) {
    if (!attribute.name().starts_with("activation")) *plain.add_attribute() = attribute;
  }
}

void add_activation(const NodeProto& node, const std::vector<float>& parameters, Parts& parts) {
  const AttributeProto* function = find(node, "activation");
  if (function != nullptr && !function->s().empty()) parts.activate(function->s(), parameters);
}

// activation(Conv(x, w, bias) + z)
void fused_conv(const NodeProto& node, Parts& parts) {
  constexpr int kSummand = 3;
  add_plain(node, "Conv", kSummand, parts);
  if (node.input_size() > kSummand && !node.input(kSummand).empty()) {
    parts.add("Add", {parts.output(), node.input(kSummand)});
  }
  const AttributeProto* given = find(node, "activation_params");
  const auto parameters = given == nullptr
                              ? std::vector<float>{}
                              : std::vector<float>(given->floats().begin(), given->floats().end());
  add_activation(node, parameters, parts);
}

void fused_gemm(const NodeProto& node, Parts& parts) {
  add_plain(node, "Gemm", node.input_size(), parts);
  std::vector<float> parameters;
  for (const char* name : {"activation_alpha", "activation_beta"}) {
    if (const AttributeProto* given = find(node, name)) parameters.push_back(given->f());
  }
  add_activation(node, parameters, parts);
}

// x / 2 * (1 + erf(x / sqrt(2))), x being the sum of the inputs
void gelu(const NodeProto& node, Parts& parts) {
  std::string x = node.input(0);
  if (node.input_size() > 1) x = parts.add("Add", {x, node.input(1)}).output(0);
  parts.add("Mul", {x, parts.constant(static_cast<float>(1 / std::numbers::sqrt2))});
  parts.add("Erf", {parts.output()});
  parts.add("Add", {parts.output(), parts.constant(1)});
  parts.add("Mul", {parts.output(), x});
  parts.add("Mul", {parts.output(), parts.constant(0.5F)});
}

// x * sigmoid(alpha * x)
void quick_gelu(const NodeProto& node, Parts& parts) {
  const AttributeProto* given = find(node, "alpha");
  const float alpha = given == nullptr ? 1.702F : given->f();
  const std::string x = node.input(0);
  parts.add("Sigmoid", {alpha == 1 ? x : parts.add("Mul", {x, parts.constant(alpha)}).output(0)});
  parts.add("Mul", {x, parts.output()});
}

using Expansion = void (*)(const NodeProto&, Parts&);

// Whether every attribute that is not handed on to ONNX's own operator is known and of its kind:
// one that nobody reads would change what the model means.
bool has_known_attributes(const NodeProto& node) {
  static const std::map<std::string, AttributeProto::AttributeType> known{
      {"activation", AttributeProto::STRING},
      {"activation_params", AttributeProto::FLOATS},
      {"activation_alpha", AttributeProto::FLOAT},
      {"activation_beta", AttributeProto::FLOAT}};
  const bool hands_on = node.op_type().starts_with("Fused");
  return std::all_of(node.attribute().begin(), node.attribute().end(), [&](const auto& attribute) {
    if (!attribute.name().starts_with("activation")) {
      return hands_on || (node.op_type() == "QuickGelu" && attribute.name() == "alpha" &&
                          attribute.type() == AttributeProto::FLOAT);
    }
    const auto kind = known.find(attribute.name());
    return kind != known.end() && attribute.type() == kind->second && attribute.floats_size() <= 2;
  });
}

Expansion expansion_of(const NodeProto& node) {
  static const std::map<std::string, Expansion> known{{"FusedConv", fused_conv},
                                                      {"FusedGemm", fused_gemm},
                                                      {"Gelu", gelu},
                                                      {"BiasGelu", gelu},
                                                      {"QuickGelu", quick_gelu}};
  const bool whole = node.input_size() > 0 && node.output_size() == 1;
  if (node.domain() != "com.microsoft" || !whole || !has_known_attributes(node)) return nullptr;
  const auto found = known.find(node.op_type());
  return found == known.end() ? nullptr : found->second;
}

}  // namespace

void take_apart(GraphProto& graph, int opset) {
  google::protobuf::RepeatedPtrField<NodeProto> nodes;
  nodes.Swap(graph.mutable_node());
  for (NodeProto& node : nodes) {
    const Expansion expand = expansion_of(node);
    if (expand == nullptr) {
      graph.add_node()->Swap(&node);
      continue;
    }
    Parts parts(node, opset, graph);
    expand(node, parts);
    parts.finish();
  }
}

}  // namespace hyps::onnx

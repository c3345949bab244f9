#include "common/model/onnx/read_graph.hpp"

#include <fmt/format.h>

#include <set>

#include "common/model/onnx/attributes.hpp"
#include "common/model/onnx/fused.hpp"
#include "common/model/onnx/names.hpp"
#include "common/model/onnx/read_inputs.hpp"
#include "common/model/onnx/support.hpp"
#include "common/model/onnx/tensor_proto.hpp"

namespace hyps::onnx {

namespace {

bool is_int8(const ::onnx::TensorProto& tensor) {
  return tensor.data_type() == ::onnx::TensorProto::INT8;
}

// Only weights can be int8, so Constant nodes of that type become weights.
void hoist_int8_constants(::onnx::GraphProto& proto) {
  google::protobuf::RepeatedPtrField<::onnx::NodeProto> nodes;
  nodes.Swap(proto.mutable_node());
  for (auto& node : nodes) {
    if (node.op_type() == "Constant" && node.output_size() == 1 && node.attribute_size() == 1 &&
        is_int8(node.attribute(0).t())) {
      auto& weight = *proto.add_initializer();
      weight.Swap(node.mutable_attribute(0)->mutable_t());
      weight.set_name(node.output(0));
    } else {
      proto.add_node()->Swap(&node);
    }
  }
}

Status reinterpret_as_uint8(::onnx::TensorProto& weight) {
  weight.set_data_type(::onnx::TensorProto::UINT8);
  for (std::int32_t& value : *weight.mutable_int32_data()) {
    if (value < INT8_MIN || value > INT8_MAX) {
      return invalid(
          fmt::format("weight '{}': {} is outside the range of int8", weight.name(), value));
    }
    value &= UINT8_MAX;
  }
  return {};
}

Status read_weights(::onnx::GraphProto& proto, ExternalFiles& files, SourceGraph& source) {
  cnn::Graph& graph = source.graph;
  hoist_int8_constants(proto);
  for (auto& weight : *proto.mutable_initializer()) {
    if (weight.name().empty()) return invalid("a weight has no name");
    if (graph.is_weight(weight.name())) {
      return invalid(fmt::format("the weight '{}' is defined twice", weight.name()));
    }
    if (is_int8(weight)) {
      HYPS_CHECK(reinterpret_as_uint8(weight));
      source.int8_weights.insert(weight.name());
    }
    auto tensor =
        is_external(weight) ? files.tensor(weight, /*is_weight=*/true) : take_inline_tensor(weight);
    if (!tensor) return tensor.error().about(fmt::format("weight '{}'", weight.name()));
    graph.weights.emplace(weight.name(), std::move(tensor).value());
  }
  return {};
}

Status read_outputs(const ::onnx::GraphProto& proto, cnn::Graph& graph) {
  std::set<std::string> seen;
  for (const auto& output : proto.output()) {
    if (output.name().empty()) return invalid("an output has no name");
    if (!seen.insert(output.name()).second) {
      return invalid(fmt::format("the output '{}' is listed twice", output.name()));
    }
    graph.outputs.push_back({output.name(), cnn::DType::f32, {}});
  }
  if (graph.outputs.empty()) return invalid("the model has no output");
  return {};
}

// Gives every node a name of its own.
class NodeNames {
 public:
  explicit NodeNames(const ::onnx::GraphProto& proto) {
    for (const auto& node : proto.node()) reserved_.insert(node.name());
  }
  std::string unique(const ::onnx::NodeProto& node, int index) {
    const bool named = !node.name().empty();
    if (named && used_.insert(node.name()).second) return node.name();
    const std::string stem = named ? node.name() : node.op_type();
    int number = named ? 2 : index;
    while (true) {
      std::string name = fmt::format("{}_{}", stem, number++);
      if (!reserved_.contains(name) && used_.insert(name).second) return name;
    }
  }

 private:
  std::set<std::string> reserved_;  // names the model itself gives
  std::set<std::string> used_;
};

Status read_nodes(::onnx::GraphProto& proto, ExternalFiles& files, SourceGraph& source);

Status read_subgraph(::onnx::GraphProto& proto, int opset, ExternalFiles& files,
                     SourceGraph& source) {
  source.graph.opset = opset;
  HYPS_CHECK(check_names(proto));
  take_apart(proto, opset);
  HYPS_CHECK(check_operators(proto, opset));
  HYPS_CHECK(read_weights(proto, files, source));
  for (const auto& input : proto.input()) source.graph.inputs.push_back({input.name(), {}, {}});
  for (const auto& output : proto.output()) {
    if (output.name().empty()) return invalid("an output has no name");
    source.graph.outputs.push_back({output.name(), {}, {}});
  }
  return read_nodes(proto, files, source);
}

// Some exporters spell out the default activations of a recurrent layer.
bool lists_default_activations(const std::string& op, const ::onnx::AttributeProto& attribute) {
  if (op != "LSTM" && op != "GRU" && op != "RNN") return false;
  for (int i = 0; i < attribute.strings_size(); ++i) {
    const bool is_gate = op != "RNN" && i % (op == "LSTM" ? 3 : 2) == 0;
    if (attribute.strings(i) != (is_gate ? "Sigmoid" : "Tanh")) return false;
  }
  return attribute.name() == "activations" && attribute.type() == ::onnx::AttributeProto::STRINGS;
}

Status read_attributes(::onnx::NodeProto& proto, ExternalFiles& files, cnn::Node& node,
                       SourceGraph& source) {
  for (auto& attribute : *proto.mutable_attribute()) {
    if (lists_default_activations(node.op, attribute)) continue;
    if (attribute.has_g() && (node.op == "If" || node.op == "Loop")) {
      constexpr std::size_t kMaxSubgraphs = 4096;
      if (source.subgraphs.size() == kMaxSubgraphs) {
        return invalid(fmt::format("a graph may have at most {} subgraphs", kMaxSubgraphs));
      }
      SourceGraph& child = source.subgraphs.emplace_back();
      child.node = node.name;
      child.attribute = attribute.name();
      HYPS_CHECK(read_subgraph(*attribute.mutable_g(), source.graph.opset, files, child));
      continue;
    }
    const auto [entry, is_new] = node.attributes.try_emplace(attribute.name());
    if (!is_new) return invalid(fmt::format("attribute '{}' is given twice", attribute.name()));
    HYPS_CHECK(read_attribute(attribute, files, entry->second));
  }
  return {};
}

Status read_nodes(::onnx::GraphProto& proto, ExternalFiles& files, SourceGraph& source) {
  cnn::Graph& graph = source.graph;
  NodeNames names(proto);
  graph.nodes.reserve(static_cast<std::size_t>(proto.node_size()));
  for (int i = 0; i < proto.node_size(); ++i) {
    auto& from = *proto.mutable_node(i);
    cnn::Node node;
    node.op = from.op_type();
    node.name = names.unique(from, i);
    node.inputs.assign(from.input().begin(), from.input().end());
    node.outputs.assign(from.output().begin(), from.output().end());
    if (const Status read = read_attributes(from, files, node, source); !read) {
      return read.error().about(fmt::format("{} '{}'", node.op, node.name));
    }
    graph.nodes.push_back(std::move(node));
  }
  return {};
}

}  // namespace

Result<SourceGraph> read_graph(::onnx::GraphProto& proto, int opset, ExternalFiles& files,
                               const GivenInputs& given) {
  SourceGraph source;
  cnn::Graph& graph = source.graph;
  graph.name = proto.name();
  graph.opset = opset;
  take_apart(proto, opset);
  HYPS_CHECK(check_operators(proto, opset));
  HYPS_CHECK(read_weights(proto, files, source));
  HYPS_CHECK(read_inputs(proto, given, graph));
  HYPS_CHECK(read_nodes(proto, files, source));
  HYPS_CHECK(read_outputs(proto, graph));
  return source;
}

}  // namespace hyps::onnx

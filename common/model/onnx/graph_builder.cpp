#include "common/model/onnx/graph_builder.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "common/model/cnn/fp16.hpp"
#include "common/model/cnn/limits.hpp"
#include "common/model/cnn/weight_scales.hpp"
#include "common/model/onnx/model_file.hpp"
#include "common/model/onnx/tensor_proto.hpp"

namespace hyps::onnx {

// An 8-bit weight grows fourfold, and may then be copied twice.
GraphBuilder::GraphBuilder(const cnn::Graph& source, std::int64_t weight_bytes)
    : graph_{source.name, source.opset, source.inputs, {}, {}, {}, {}},
      bytes_left_((std::int64_t{64} << 20U) + 12 * weight_bytes) {
  if (const Status valid = cnn::infer_shapes(graph_); !valid) fail(valid.error());
  graph_.outputs = source.outputs;
  for (const cnn::Value& input : graph_.inputs) value_names_.insert(input.name);
  for (const cnn::Value& output : graph_.outputs) value_names_.insert(output.name);
}

std::string GraphBuilder::unique(std::set<std::string>& taken, const std::string& wanted) {
  std::string name = wanted;
  while (!taken.insert(name).second) name = fmt::format("{}_{}", wanted, ++renamed_);
  return name;
}

void GraphBuilder::fail(const Error& error) {
  if (status_) status_ = error;
}

bool GraphBuilder::reserve(std::int64_t bytes) {
  if (bytes > bytes_left_) return false;
  bytes_left_ -= bytes;
  return true;
}

Result<bool> GraphBuilder::fold(const cnn::Operator& op, const cnn::NodeContext& context) {
  const cnn::Node& node = context.node;
  const auto is_known = [&](const cnn::Value& input) {
    return op.reads_shapes_only ? !input.measured
                                : input.name.empty() || graph_.is_weight(input.name);
  };
  if (!std::ranges::all_of(context.inputs, is_known)) return false;
  const bool shares_input = node.op == "Cast" && context.inputs[0].type == context.outputs[0].type;
  if (!shares_input) {
    std::int64_t bytes = 0;
    for (const cnn::Value& output : context.outputs) bytes += output.bytes();
    if (op.flops(context) > flops_left_ || !reserve(bytes)) return false;
    flops_left_ -= op.flops(context);
  }
  HYPS_TRY(auto results, op.reference(context, context.constants));
  for (std::size_t i = 0; i < node.outputs.size(); ++i) {
    graph_.weights[node.outputs[i]] = std::move(results.at(i));
  }
  return true;
}

Status GraphBuilder::append(const cnn::Node& node) {
  cnn::NodeContext context = cnn::context_of(graph_, node);
  context.may_be_empty = true;
  if (node_names_.size() > max_nodes) {
    return context.unsupported(fmt::format(
        "the model expands to more than {} nodes; export it without long loops", max_nodes));
  }
  const cnn::Operator& op = *cnn::find_operator(node.op);
  const bool follows_measured = std::ranges::any_of(context.inputs, &cnn::Value::measured);
  if (!follows_measured) {
    HYPS_TRY(context.outputs, op.infer(context));
    HYPS_TRY(const bool folded, fold(op, context));
    if (folded) return {};
  }
  if (follows_measured || op.measured_axis >= 0) {
    HYPS_TRY(context.outputs, measured_.infer(op, context));
  }
  for (std::size_t i = 0; i < node.outputs.size(); ++i) {
    context.outputs.at(i).name = node.outputs[i];
    graph_.values[node.outputs[i]] = context.outputs[i];
    producers_[node.outputs[i]] = graph_.nodes.size();
  }
  graph_.nodes.push_back(node);
  return {};
}

Names GraphBuilder::add(cnn::Node node) {
  node.name = unique(node_names_, node.name);
  for (std::string& output : node.outputs) {
    output = unique(value_names_, output.empty() ? node.name : output);
  }
  if (status_) status_ = append(node);
  if (status_ && node.op == "Transpose" && graph_.is_weight(node.outputs[0])) {
    // Exporters transpose the weights of linear layers after dequantising them.
    if (cnn::find_scales(graph_, node.inputs[0]) != nullptr) {
      const auto* scales =
          constant(add(node.op, {cnn::scales_name(node.inputs[0])}, node.attributes));
      if (scales != nullptr) set_scales(node.outputs[0], *scales);
    }
  }
  return node.outputs;
}

std::string GraphBuilder::add(const std::string& op, Names inputs, Attributes attributes) {
  return add({op, origin_ + "/" + op, std::move(inputs), {""}, std::move(attributes)})[0];
}

std::string GraphBuilder::add_weight(const std::string& name, cnn::Tensor tensor) {
  if (const std::string fault = cnn::tensor_fault(tensor); !fault.empty()) {
    fail(invalid(fmt::format("weight '{}': {}", name, fault)));
  }
  return graph_.weights.emplace(unique(value_names_, name), std::move(tensor)).first->first;
}

void GraphBuilder::set_scales(const std::string& weight, cnn::Tensor scales) {
  graph_.weights[cnn::scales_name(weight)] = std::move(scales);
}

std::string GraphBuilder::scalar(float value) {
  return add_weight(origin_ + "/scalar", cnn::Tensor::floats({}, {value}));
}

std::string GraphBuilder::list(const std::vector<std::int64_t>& values) {
  return add_weight(origin_ + "/list", cnn::Tensor::integers({std::ssize(values)}, values));
}

std::string GraphBuilder::cast(const std::string& x, cnn::DType type) {
  return value(x).type == type ? x : add("Cast", {x}, {{"to", std::int64_t{onnx_type_of(type)}}});
}

std::string GraphBuilder::reshape(const std::string& x, const cnn::Shape& shape) {
  return value(x).shape == shape ? x : add("Reshape", {x, list(shape)});
}

std::string GraphBuilder::concat(Names parts, std::int64_t axis) {
  return add("Concat", std::move(parts), {{"axis", axis}});
}

std::string GraphBuilder::with_axis(const std::string& op, const std::string& x,
                                    std::int64_t axis) {
  return opset() < 13 ? add(op, {x}, {{"axes", std::vector{axis}}}) : add(op, {x, list({axis})});
}

cnn::Value GraphBuilder::value(const std::string& name) const {
  if (const auto weight = graph_.weights.find(name); weight != graph_.weights.end()) {
    return {name, cnn::computed_type(weight->second.type), weight->second.shape};
  }
  return graph_.values.contains(name) ? graph_.value(name) : cnn::Value{};
}

const cnn::Tensor* GraphBuilder::constant(const std::string& name) const {
  const auto found = graph_.weights.find(name);
  return found == graph_.weights.end() ? nullptr : &found->second;
}

Names GraphBuilder::operands_of(const std::string& name, const std::string& op) const {
  const auto found = producers_.find(name);
  if (found == producers_.end() || graph_.nodes[found->second].op != op) return {};
  return graph_.nodes[found->second].inputs;
}

Result<cnn::NodeContext> GraphBuilder::check(const cnn::Node& node, const cnn::Form& form) const {
  HYPS_CHECK(cnn::check_form(node, form));
  cnn::NodeContext context = cnn::context_of(graph_, node);
  context.outputs.clear();
  return context;
}

Result<cnn::Graph> GraphBuilder::finish(const Names& results) {
  HYPS_CHECK(status_);
  for (std::size_t i = 0; i < results.size(); ++i) {
    const std::string& output = graph_.outputs[i].name;
    if (results[i] == output) continue;
    graph_.nodes.push_back({"Identity", unique(node_names_, output), {results[i]}, {output}, {}});
  }
  graph_.values.clear();
  return std::move(graph_);
}

}  // namespace hyps::onnx

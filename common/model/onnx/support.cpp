#include "common/model/onnx/support.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <string>

#include "common/model/cnn/operator.hpp"
#include "common/model/onnx/lower.hpp"
#include "common/model/onnx/model_file.hpp"

namespace hyps::onnx {

namespace {

std::string supported_operators() {
  std::string list;
  for (const cnn::Operator& op : cnn::all_operators()) {
    if (!op.internal) list += (list.empty() ? "" : ", ") + std::string(op.type);
  }
  return list + ", Attention, CastLike, If, Loop, sequences and 8-bit quantisation";
}

// Why the node's operator is not supported; empty if it is.
std::string missing(const ::onnx::NodeProto& node, int opset) {
  if (is_lowered(is_default_domain(node.domain()) ? "" : node.domain(), node.op_type(), opset))
    return {};
  if (!is_default_domain(node.domain())) {
    return fmt::format("{} of domain '{}'", node.op_type(), node.domain());
  }
  const cnn::Operator* op = cnn::find_operator(node.op_type());
  if (op == nullptr) return node.op_type();
  if (opset < op->opset_min || opset > op->opset_max) {
    return fmt::format("{} in opset {} ({} to {} are)", node.op_type(), opset, op->opset_min,
                       op->opset_max);
  }
  return {};
}

std::string advice_for(const ::onnx::NodeProto& node) {
  const std::string& op = node.op_type();
  if (op.starts_with("QLinear")) return "quantise the model in the QDQ format";
  if (op == "MatMulNBits" || op == "MatMulBnb4" || op == "MatMulFpQ4" ||
      op == "GatherBlockQuantized") {
    return "hyps has no kernels for 4-bit weights; use the model's fp32, fp16 or 8-bit file";
  }
  if (!node.domain().starts_with("com.microsoft")) return "";
  return "ONNX Runtime's optimiser wrote this file: use the original file, or have it written "
         "with the level 'basic'";
}

std::string label(const ::onnx::NodeProto& node) {
  if (!node.name().empty()) return node.name();
  return node.output_size() > 0 ? "-> " + node.output(0) : "unnamed";
}

}  // namespace

Status check_operators(const ::onnx::GraphProto& graph, int opset) {
  std::map<std::string, std::string> first_node;  // by what is missing
  std::string advice;
  for (const auto& node : graph.node()) {
    const std::string what = missing(node, opset);
    if (what.empty()) continue;
    first_node.emplace(what, label(node));
    if (advice.empty()) advice = advice_for(node);
  }
  if (first_node.empty()) return {};
  constexpr std::size_t most_listed = 10;
  std::string list;
  std::size_t listed = 0;
  for (const auto& [what, node] : first_node) {
    if (listed++ == most_listed) break;
    list += fmt::format("{}{} (node '{}')", list.empty() ? "" : ", ", what, node);
  }
  const std::size_t rest = first_node.size() - std::min(first_node.size(), most_listed);
  if (rest > 0) list += fmt::format(" and {} more", rest);
  if (advice.empty()) advice = "supported are: " + supported_operators();
  return Error{ErrorKind::unsupported, fmt::format("not supported: operator {}; {}", list, advice)};
}

}  // namespace hyps::onnx

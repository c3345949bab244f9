#include "common/model/onnx/names.hpp"

#include <fmt/format.h>

#include "common/base/printable.hpp"

namespace hyps::onnx {

namespace {

Status check(const char* what, const std::string& text) {
  if (text.size() > max_name_bytes) {
    return Error{ErrorKind::invalid, fmt::format("a {} has {} bytes, more than the {} allowed",
                                                 what, text.size(), max_name_bytes)};
  }
  if (!is_readable_text(text)) {
    return Error{ErrorKind::invalid,
                 fmt::format("a {} is not readable text (UTF-8 without control characters)", what)};
  }
  return {};
}

Status check_node(const ::onnx::NodeProto& node) {
  HYPS_CHECK(check("node name", node.name()));
  HYPS_CHECK(check("operator name", node.op_type()));
  HYPS_CHECK(check("operator domain", node.domain()));
  for (const auto& input : node.input()) HYPS_CHECK(check("value name", input));
  for (const auto& output : node.output()) HYPS_CHECK(check("value name", output));
  for (const auto& attribute : node.attribute()) {
    HYPS_CHECK(check("attribute name", attribute.name()));
    HYPS_CHECK(check("attribute text", attribute.s()));
  }
  return {};
}

}  // namespace

bool is_readable_text(std::string_view text) { return printable(text) == text; }

Status check_names(const ::onnx::GraphProto& graph) {
  HYPS_CHECK(check("graph name", graph.name()));
  for (const auto& input : graph.input()) HYPS_CHECK(check("input name", input.name()));
  for (const auto& output : graph.output()) HYPS_CHECK(check("output name", output.name()));
  for (const auto& weight : graph.initializer()) HYPS_CHECK(check("weight name", weight.name()));
  for (const auto& node : graph.node()) HYPS_CHECK(check_node(node));
  return {};
}

}  // namespace hyps::onnx

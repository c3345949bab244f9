#include "common/model/cnn/form.hpp"

#include <algorithm>

namespace hyps::cnn {

namespace {

Status check_counts(const Node& node, const Form& form) {
  const auto error = [&](const std::string& why) {
    return error_in(node, ErrorKind::invalid, why);
  };
  if (node.inputs.size() > form.inputs.max) {
    return error("has " + std::to_string(node.inputs.size()) + " inputs, at most " +
                 std::to_string(form.inputs.max) + " are defined");
  }
  for (std::size_t i = 0; i < form.inputs.min; ++i) {
    const bool given = i < node.inputs.size() && !node.inputs[i].empty();
    if (!given) return error("input " + std::to_string(i) + " is missing");
  }
  if (node.outputs.empty() || node.outputs[0].empty()) return error("has no output");
  if (node.outputs.size() <= form.outputs) return {};
  return error_in(node, ErrorKind::unsupported,
                  "output " + std::to_string(form.outputs) + " ('" + node.outputs[form.outputs] +
                      "') is not supported; remove the nodes that read it");
}

}  // namespace

Error error_in(const Node& node, ErrorKind kind, const std::string& why) {
  return {kind, node.op + " '" + node.name + "': " + why};
}

Status check_form(const Node& node, const Form& form) {
  HYPS_CHECK(check_counts(node, form));
  for (const auto& [name, value] : node.attributes) {
    const auto rule =
        std::find_if(form.attributes.begin(), form.attributes.end(),
                     [&name = name](const auto& known) { return known.name == name; });
    if (rule == form.attributes.end()) {
      return error_in(node, ErrorKind::unsupported, "attribute '" + name + "' is not supported");
    }
    if (value.index() != static_cast<std::size_t>(rule->kind)) {
      return error_in(node, ErrorKind::invalid, "attribute '" + name + "' is of the wrong type");
    }
  }
  return {};
}

}  // namespace hyps::cnn

#include "common/model/cnn/operator.hpp"

#include <algorithm>
#include <list>

#include "common/model/cnn/fp16.hpp"
#include "common/model/cnn/measured.hpp"
#include "common/model/cnn/registry.hpp"

namespace hyps::cnn {

namespace {

template <typename T>
const T* find_attribute(const Node& node, const char* name) {
  const auto found = node.attributes.find(name);
  return found == node.attributes.end() ? nullptr : std::get_if<T>(&found->second);
}

Value input_value(const Graph& graph, const std::string& name) {
  if (const auto weight = graph.weights.find(name); weight != graph.weights.end()) {
    return {name, computed_type(weight->second.type), weight->second.shape};
  }
  const auto value = graph.values.find(name);
  return value == graph.values.end() ? Value{name, DType::f32, {}} : value->second;
}

// What every operator does that neither it nor its family says otherwise.
Operator root() {
  return {.forms = {Form{}},
          .flops = [](const auto&) { return 0; },
          .kernel = [](const auto&) { return ReferenceKernel{}; },
          .slice_axis = [](const auto&) { return -1; },
          .slice = [](const auto&...) { return std::nullopt; },
          .tile = [](const auto&...) { return std::nullopt; }};
}

// Converts fp16 weights, so that no reference has to.
void accept_fp16(Operator& op) {
  op.reference = [reference = std::move(op.reference)](const NodeContext& context,
                                                       Operands operands) {
    std::list<Tensor> converted;
    for (const Tensor*& operand : operands) {
      if (operand != nullptr && operand->type == DType::f16) {
        operand = &converted.emplace_back(to_fp32(*operand));
      }
    }
    return reference(context, operands);
  };
}

}  // namespace

std::int64_t NodeContext::integer(const char* name, std::int64_t otherwise) const {
  const auto* found = find_attribute<std::int64_t>(node, name);
  return found == nullptr ? otherwise : *found;
}

float NodeContext::real(const char* name, float otherwise) const {
  const auto* found = find_attribute<float>(node, name);
  return found == nullptr ? otherwise : *found;
}

std::string NodeContext::text(const char* name, const char* otherwise) const {
  const auto* found = find_attribute<std::string>(node, name);
  return found == nullptr ? otherwise : *found;
}

std::vector<std::int64_t> NodeContext::integers(const char* name,
                                                std::vector<std::int64_t> otherwise) const {
  const auto* found = find_attribute<std::vector<std::int64_t>>(node, name);
  if (found != nullptr) return *found;
  return otherwise;
}

Error NodeContext::error(const std::string& why) const {
  return error_in(node, ErrorKind::invalid, why);
}

Error NodeContext::unsupported(const std::string& why) const {
  return error_in(node, ErrorKind::unsupported, why);
}

NodeContext context_of(const Graph& graph, const Node& node) {
  NodeContext context{node, graph.opset, {}, {}, {}};
  for (const std::string& name : node.inputs) {
    const auto weight = graph.weights.find(name);
    const bool constant = !name.empty() && weight != graph.weights.end();
    context.inputs.push_back(name.empty() ? Value{} : input_value(graph, name));
    context.constants.push_back(constant ? &weight->second : nullptr);
  }
  for (const std::string& name : node.outputs) {
    if (const auto value = graph.values.find(name); value != graph.values.end()) {
      context.outputs.push_back(value->second);
    }
  }
  return context;
}

Values Operator::infer(const NodeContext& context) const {
  if (!refused_output.empty() && context.node.outputs.size() > 1) {
    return context.unsupported("its " + std::string(refused_output) +
                               " output is not supported; remove the nodes that read it");
  }
  auto form = forms.begin();
  while (std::next(form) != forms.end() && std::next(form)->since <= context.opset) ++form;
  HYPS_CHECK(check_form(context.node, *form));
  return outputs(context);
}

Operator Operator::inheriting(const Operator& family) const {
  Operator op = *this;
  const auto inherit = [](auto& own, const auto& inherited) {
    if (!own) own = inherited;
  };
  if (op.forms.empty()) op.forms = family.forms;
  inherit(op.outputs, family.outputs);
  inherit(op.flops, family.flops);
  inherit(op.reference, family.reference);
  inherit(op.kernel, family.kernel);
  inherit(op.slice_axis, family.slice_axis);
  inherit(op.slice, family.slice);
  inherit(op.tile, family.tile);
  return op;
}

const std::vector<Operator>& all_operators() {
  static const std::vector<Operator> table = [] {
    std::vector<Operator> operators = collect_operators();
    for (Operator& op : operators) {
      op = op.inheriting(root());
      accept_fp16(op);
    }
    std::sort(operators.begin(), operators.end(),
              [](const Operator& a, const Operator& b) { return a.type < b.type; });
    return operators;
  }();
  return table;
}

const Operator* find_operator(std::string_view type) {
  const std::vector<Operator>& table = all_operators();
  const auto found = std::lower_bound(
      table.begin(), table.end(), type,
      [](const Operator& entry, std::string_view name) { return entry.type < name; });
  return found != table.end() && found->type == type ? &*found : nullptr;
}

const Operator* acting_operator(const Graph& graph, const Node& node) {
  static const Operator kMeasured = Operator{.type = "measured",
                                             .flops =
                                                 [](const NodeContext& context) {
                                                   return element_count(context.outputs[0].shape);
                                                 },
                                             .reference = run_measured}
                                        .inheriting(root());
  const auto value = graph.values.find(node.outputs.at(0));
  const bool measured = value != graph.values.end() && value->second.measured;
  return measured ? &kMeasured : find_operator(node.op);
}

}  // namespace hyps::cnn

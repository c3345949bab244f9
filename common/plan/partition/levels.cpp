#include "common/plan/partition/levels.hpp"

#include <algorithm>
#include <cmath>
#include <limits>
#include <optional>
#include <set>

#include "common/model/cnn/operator.hpp"

namespace hyps::partition {
namespace {

using cnn::Quantiser;
using ValueSet = std::set<float>;

std::string whole_map_of(const cnn::Graph& graph, const std::string& tensor) {
  return graph.values.contains(tensor) ? tensor : tensor.substr(0, tensor.rfind('#'));
}

// Whether each element of the node's first output is an element of its first input.
bool only_selects(const cnn::NodeContext& context) {
  static const std::set<std::string> kSelectors{"Split",   "Slice",     "MaxPool",
                                                "Reshape", "Transpose", "Identity"};
  if (context.node.op != "Resize") return kSelectors.contains(context.node.op);
  return context.text("mode", "nearest") == "nearest" &&
         context.text("coordinate_transformation_mode", "") != "tf_crop_and_resize";
}

// Empty if the node's outputs may hold any value.
ValueSet possible_values(const cnn::Graph& graph, const cnn::Node& node,
                         const std::map<std::string, ValueSet>& known) {
  if (node.op == "Quantise" || node.op == "IntegerConv") {
    const cnn::Kernel kernel = cnn::find_operator(node.op)->kernel(cnn::context_of(graph, node));
    const auto* conv = std::get_if<cnn::IntegerConvKernel>(&kernel);
    const auto values =
        conv != nullptr ? conv->output.values() : std::get<cnn::QuantiseKernel>(kernel).values;
    const bool is_finite = std::ranges::all_of(values, [](float x) { return std::isfinite(x); });
    return is_finite ? ValueSet(values.begin(), values.end()) : ValueSet();
  }
  if (node.inputs.empty() || !known.contains(node.inputs[0])) return {};
  if (only_selects(cnn::context_of(graph, node))) return known.at(node.inputs[0]);
  if (node.op != "Concat") return {};
  ValueSet all;
  for (const std::string& input : node.inputs) {
    if (!known.contains(input)) return {};
    all.insert(known.at(input).begin(), known.at(input).end());
  }
  return all;
}

// Guesses the step between the values, and checks that no two of them get the same level.
std::optional<LevelCode> find_code(ValueSet values) {
  values.insert(0);
  float gap = std::numeric_limits<float>::infinity();
  for (auto at = std::next(values.begin()); at != values.end(); ++at) {
    gap = std::min(gap, *at - *std::prev(at));
  }
  const float peak = std::max(-*values.begin(), *values.rbegin());
  const float scale = peak / std::round(peak / gap);
  const float below_zero = std::round(-*values.begin() / scale);
  if (!std::isnormal(scale * Quantiser::kLevels) || below_zero >= Quantiser::kLevels) return {};
  LevelCode code{{scale, Quantiser::kLowest + static_cast<int>(below_zero)}, {}};
  code.values = code.quantiser.values();
  std::set<int> levels;
  for (const float value : values) {
    const int index = code.quantiser.level_of(value) - Quantiser::kLowest;
    if (!levels.insert(index).second) return {};
    code.values[static_cast<std::size_t>(index)] = value;
  }
  return code;
}

bool carries_levels(const cnn::Graph& graph, const cnn::Value& value) {
  const auto whole = graph.values.find(whole_map_of(graph, value.name));
  return value.type == cnn::DType::u8 && whole != graph.values.end() &&
         whole->second.type == cnn::DType::f32;
}

void rename_value(const std::string& from, const std::string& to, cnn::Graph& part) {
  for (cnn::Node& node : part.nodes) {
    std::ranges::replace(node.inputs, from, to);
    std::ranges::replace(node.outputs, from, to);
  }
}

}  // namespace

std::map<std::string, LevelCode> level_codes(const cnn::Graph& graph) {
  std::map<std::string, ValueSet> known;
  std::map<std::string, LevelCode> codes;
  for (const cnn::Node& node : graph.nodes) {
    const ValueSet values = possible_values(graph, node, known);
    const auto code = values.empty() ? std::nullopt : find_code(values);
    if (!code) continue;
    for (const std::string& name : node.outputs) {
      if (name.empty() || graph.value(name).type != cnn::DType::f32) continue;
      known[name] = values;
      if (graph.value(name).shape.size() == 4 && !graph.value(name).measured) codes[name] = *code;
    }
  }
  return codes;
}

void send_levels(const cnn::Graph& graph, Plan& plan) {
  auto codes = level_codes(graph);
  if (graph.adapts) codes.clear();  // No level stands for the filler of a canvas.
  for (Partition& partition : plan.partitions) {
    partition = with_float_maps(graph, std::move(partition));
    if (partition.replication.replicas > 1) codes.clear();
    if (has_layers(partition.kind)) continue;
    for (const cnn::Value& input : partition.inputs) codes.erase(whole_map_of(graph, input.name));
  }
  for (Partition& partition : plan.partitions) {
    for (auto* values : {&partition.inputs, &partition.outputs}) {
      for (cnn::Value& value : *values) {
        if (codes.contains(whole_map_of(graph, value.name))) value.type = cnn::DType::u8;
      }
    }
  }
}

Partition with_float_maps(const cnn::Graph& graph, Partition partition) {
  for (auto* values : {&partition.inputs, &partition.outputs}) {
    for (cnn::Value& value : *values) {
      if (carries_levels(graph, value)) value.type = cnn::DType::f32;
    }
  }
  return partition;
}

Status convert_levels(const cnn::Graph& graph, const Partition& partition, cnn::Graph& part) {
  std::optional<std::map<std::string, LevelCode>> codes;
  for (const bool is_input : {true, false}) {
    for (const cnn::Value& value : is_input ? partition.inputs : partition.outputs) {
      if (!carries_levels(graph, value)) continue;
      if (!codes) codes = level_codes(graph);
      const auto code = codes->find(whole_map_of(graph, value.name));
      if (code == codes->end()) {
        return invalid("the plan sends '" + value.name +
                       "' as uint8, but the model does not quantise it: plan it again");
      }
      const std::string floats = value.name + "#floats";
      rename_value(value.name, floats, part);
      std::ranges::find(is_input ? part.inputs : part.outputs, value.name, &cnn::Value::name)
          ->type = value.type;
      const auto& [quantiser, values] = code->second;
      if (is_input) {
        part.nodes.insert(
            part.nodes.begin(),
            {"FromLevels", "receive " + value.name, {value.name}, {floats}, {{"values", values}}});
      } else {
        part.nodes.push_back(
            {"ToLevels",
             "send " + value.name,
             {floats},
             {value.name},
             {{"scale", quantiser.scale}, {"zero_point", std::int64_t{quantiser.zero_point}}}});
      }
    }
  }
  if (!codes) return {};
  part.values.clear();
  return cnn::infer_shapes(part);
}

}  // namespace hyps::partition

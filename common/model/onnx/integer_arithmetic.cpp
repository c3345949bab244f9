#include "common/model/onnx/integer_arithmetic.hpp"

#include <algorithm>

#include "common/model/onnx/exact_operators.hpp"

namespace hyps::onnx {

namespace {

using cnn::Quantiser;

// Whether each output element is one of the first input's.
bool selects_elements(const cnn::NodeContext& context) {
  static const std::set<std::string> kOperators{
      "DepthToSpace", "Expand",    "Flatten",   "Gather",   "GlobalMaxPool", "Identity",
      "MaxPool",      "ReduceMax", "Reshape",   "Slice",    "SpaceToDepth",  "Split",
      "Squeeze",      "Tile",      "Transpose", "Unsqueeze"};
  if (context.node.op != "Resize") return kOperators.contains(context.node.op);
  return context.text("mode", "nearest") == "nearest" &&
         context.text("coordinate_transformation_mode", "") != "tf_crop_and_resize";
}

// Whether every engine gives the same bits for the same inputs. Clip is missing because engines
// merge it with arithmetic into hard swish.
bool is_reproducible(const cnn::NodeContext& context) {
  static const std::set<std::string> kOperators{"Add", "Cast", "Concat", "Div",
                                                "Mul", "Pad",  "Relu",   "Sub"};
  return selects_elements(context) || kOperators.contains(context.node.op);
}

bool is_elementwise(const std::string& op) {
  static const std::set<std::string> kOperators{
      "Abs",         "Add",       "Clip",      "Div",      "Elu", "Erf",  "Gelu",
      "HardSigmoid", "HardSwish", "LeakyRelu", "Max",      "Min", "Mish", "Mul",
      "Neg",         "Relu",      "Sigmoid",   "Softplus", "Sub", "Tanh"};
  return kOperators.contains(op);
}

// Copies the graph node by node, and replaces what can be computed on 8-bit levels.
class IntegerRewriter {
 public:
  IntegerRewriter(const cnn::Graph& graph, const QuantisedValues& clamped, Rounding rounding)
      : graph_(graph),
        clamped_(clamped),
        rounds_all_(rounding == Rounding::all),
        builder_(graph, /*weight_bytes=*/0) {}

  Result<cnn::Graph> run() {
    for (const cnn::Value& input : graph_.inputs) reproducible_.insert(input.name);
    for (const auto& [name, weight] : graph_.weights) {
      reproducible_.insert(renamed_[name] = builder_.add_weight(name, weight));
    }
    for (const cnn::Node& node : graph_.nodes) {
      for (const std::string& input : node.inputs) readers_[input].push_back(&node);
    }
    for (cnn::Node node : graph_.nodes) {
      for (std::string& input : node.inputs) input = name_of(input);
      builder_.set_origin(node);
      const auto replaced = replace(node);
      if (replaced) reproducible_.insert(*replaced);
      const Names results = replaced ? Names{*replaced} : copy(node);
      HYPS_CHECK(builder_.status());
      for (std::size_t i = 0; i < results.size(); ++i) renamed_[node.outputs[i]] = results[i];
    }
    Names results;
    for (const cnn::Value& output : graph_.outputs) results.push_back(name_of(output.name));
    return builder_.finish(results);
  }

 private:
  // An element-wise function of one rounded value: its result for each level of that value.
  struct Table {
    std::string source;
    std::vector<float> values;
  };

  [[nodiscard]] std::string name_of(const std::string& original) const {
    return renamed_.contains(original) ? renamed_.at(original) : original;
  }

  [[nodiscard]] const Quantiser* rounded(const std::string& value) const {
    return rounded_.contains(value) ? &rounded_.at(value) : nullptr;
  }

  // The quantisation that follows a layer. ReLU and Clip commute with it.
  [[nodiscard]] const Quantiser* quantiser_after(std::string value) const {
    while (!clamped_.contains(value)) {
      const auto readers = readers_.find(value);
      if (readers == readers_.end() || readers->second.size() != 1) return nullptr;
      const cnn::Node& reader = *readers->second[0];
      if (reader.op != "Relu" && reader.op != "Clip") return nullptr;
      value = reader.outputs[0];
    }
    return &clamped_.at(value);
  }

  // The node's inputs have their new names, and its outputs the original ones.
  std::optional<std::string> replace(const cnn::Node& node) {
    if (node.inputs.empty() || builder_.value(node.inputs[0]).measured) return std::nullopt;
    if (clamped_.contains(node.outputs[0]))
      return round(node.inputs[0], clamped_.at(node.outputs[0]));
    const Quantiser* input = rounded(node.inputs[0]);
    if (input == nullptr) return std::nullopt;
    const Quantiser* output = quantiser_after(node.outputs[0]);
    // The exact form is less precise than float32, which only an 8-bit result hides.
    if (node.op == "Softmax" && output != nullptr) return add_exact_softmax(builder_, node, *input);
    if (node.op == "GlobalAveragePool" || node.op == "ReduceMean") {
      return add_exact_mean(builder_, node, *input);
    }
    if (node.op != "Conv" && node.op != "Gemm" && node.op != "MatMul") return std::nullopt;
    if (const Quantiser* right = rounded(node.inputs[1]); right != nullptr && node.op == "MatMul") {
      return add_exact_product(builder_, node, *input, *right);
    }
    if (output == nullptr) return std::nullopt;
    auto y = add_integer_layer(builder_, node, *input, *output);
    if (y) rounded_[*y] = *output;
    return y;
  }

  std::optional<std::string> round(const std::string& x, const Quantiser& quantiser) {
    if (rounded(x) != nullptr && *rounded(x) == quantiser) return x;
    std::string y;
    if (rounded(x) == nullptr && tables_.contains(x)) {
      Table table = tables_.at(x);
      for (float& value : table.values) value = quantiser.value_of(quantiser.level_of(value));
      const Quantiser& input = rounded_.at(table.source);
      if (input == quantiser && table.values == input.values()) return table.source;
      y = add_quantise(builder_, table.source, input, table.values);
      tables_[y] = std::move(table);
    } else if (rounds_all_ || reproducible_.contains(x)) {
      y = add_quantise(builder_, x, quantiser);
    } else {
      return std::nullopt;
    }
    rounded_[y] = quantiser;
    return y;
  }

  Names copy(const cnn::Node& node) {
    Names outputs = builder_.add(node);
    const cnn::NodeContext context{node, builder_.opset(), {}, {}, {}};
    const bool from_reproducible = std::ranges::all_of(node.inputs, [&](const std::string& input) {
      return input.empty() || reproducible_.contains(input);
    });
    for (const std::string& output : outputs) {
      if (!from_reproducible || !is_reproducible(context)) break;
      reproducible_.insert(output);
      const Quantiser* input = rounded(node.inputs[0]);
      if (input != nullptr && selects_elements(context)) rounded_[output] = *input;
    }
    if (builder_.status() && is_elementwise(node.op)) tabulate(node, outputs[0]);
    if (rounds_all_ && builder_.status() && tables_.contains(outputs[0])) {
      // As a table, an activation that is not quantised keeps its map in 8 bits too.
      const Table table = tables_.at(outputs[0]);
      outputs[0] = add_quantise(builder_, table.source, rounded_.at(table.source), table.values);
      tables_[outputs[0]] = table;
    }
    return outputs;
  }

  // The rounded value from which all operands derive, except scalar constants. Otherwise "".
  [[nodiscard]] std::string common_source(const cnn::Node& node) const {
    std::set<std::string> operands;
    for (const std::string& input : node.inputs) {
      const cnn::Tensor* constant = builder_.constant(input);
      if (!input.empty() && (constant == nullptr || cnn::element_count(constant->shape) != 1)) {
        operands.insert(input);
      }
    }
    std::set<std::string> candidates = operands;
    for (const std::string& operand : operands) {
      if (tables_.contains(operand) && rounded(operand) == nullptr) {
        candidates.insert(tables_.at(operand).source);
      }
    }
    for (const std::string& source : candidates) {
      const auto derives = [&](const std::string& operand) {
        return operand == source ||
               (tables_.contains(operand) && tables_.at(operand).source == source);
      };
      if (rounded(source) != nullptr && std::ranges::all_of(operands, derives)) return source;
    }
    return "";
  }

  // Runs the node's reference on the 256 levels of its source.
  void tabulate(const cnn::Node& node, const std::string& output) {
    const std::string source = common_source(node);
    if (source.empty() || builder_.value(source).shape != builder_.value(output).shape) return;
    cnn::Graph function{"table", builder_.opset(), {}, {{output, {}, {}}}, {}, {node}, {}};
    function.nodes[0].outputs = {output};
    for (const std::string& input : node.inputs) {
      if (const cnn::Tensor* constant = builder_.constant(input)) {
        function.weights[input] = {constant->type, {}, constant->data};
      } else if (!input.empty()) {
        function.weights[input] =
            cnn::Tensor::floats({Quantiser::kLevels}, input == source ? rounded_.at(source).values()
                                                                      : tables_.at(input).values);
      }
    }
    if (!cnn::infer_shapes(function)) return;
    const auto results = cnn::run_reference(function, {});
    if (!results || results->front().shape != cnn::Shape{Quantiser::kLevels}) return;
    const auto values = results->front().f32();
    tables_[output] = {source, {values.begin(), values.end()}};
  }

  const cnn::Graph& graph_;
  const QuantisedValues& clamped_;
  const bool rounds_all_;
  GraphBuilder builder_;
  std::map<std::string, std::vector<const cnn::Node*>> readers_;  // by original name
  std::map<std::string, std::string> renamed_;
  // These three use the new names.
  std::set<std::string> reproducible_;  // Values with the same bits on every processor.
  QuantisedValues rounded_;             // Those of them that hold only the values of 256 levels.
  std::map<std::string, Table> tables_;
};

}  // namespace

Result<cnn::Graph> with_integer_arithmetic(const cnn::Graph& graph, const QuantisedValues& clamped,
                                           Rounding rounding) {
  return IntegerRewriter(graph, clamped, rounding).run();
}

}  // namespace hyps::onnx

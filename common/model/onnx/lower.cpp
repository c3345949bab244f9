#include "common/model/onnx/lower.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "common/model/cnn/ops/support/check.hpp"
#include "common/model/onnx/attention.hpp"
#include "common/model/onnx/quantised_operators.hpp"
#include "common/model/onnx/sequences.hpp"
#include "common/model/onnx/tensor_proto.hpp"

namespace hyps::onnx {

namespace {

constexpr std::size_t kMaxLoweringSteps = 500'000;

struct Lowered {
  enum class Kind { attention, branch, cast_like, loop, quantised, sequence };
  Kind kind;
  int since;  // opset
  std::string domain;
};

const std::map<std::string, Lowered>& lowered_operators() {
  using Kind = Lowered::Kind;
  static const auto kTable = [] {
    std::map<std::string, Lowered> table{{"Attention", {Kind::attention, 23, ""}},
                                         {"CastLike", {Kind::cast_like, 15, ""}},
                                         {"DynamicQuantizeLinear", {Kind::quantised, 11, ""}},
                                         {"If", {Kind::branch, 1, ""}},
                                         {"Loop", {Kind::loop, 1, ""}}};
    for (const char* op :
         {"ConcatFromSequence", "SequenceAt", "SequenceConstruct", "SequenceEmpty", "SequenceErase",
          "SequenceInsert", "SequenceLength", "SplitToSequence"}) {
      table[op] = {Kind::sequence, 11, ""};
    }
    for (const char* op : {"ConvInteger", "DequantizeLinear", "MatMulInteger", "QLinearConv",
                           "QLinearMatMul", "QuantizeLinear"}) {
      table[op] = {Kind::quantised, 10, ""};
    }
    for (const char* op :
         {"QGemm", "QLinearAdd", "QLinearAveragePool", "QLinearConcat", "QLinearGlobalAveragePool",
          "QLinearLeakyRelu", "QLinearMul", "QLinearSigmoid", "QLinearSoftmax"}) {
      table[op] = {Kind::quantised, 10, "com.microsoft"};
    }
    return table;
  }();
  return kTable;
}

// Maps the names of one graph, or of one iteration of a loop, to values of the lowered graph.
struct Scope {
  const SourceGraph& source;
  const Scope* outer;
  std::map<std::string, std::string> values;

  [[nodiscard]] Result<std::string> find(const std::string& name) const {
    if (name.empty()) return name;
    if (values.contains(name)) return values.at(name);
    if (outer != nullptr) return outer->find(name);
    return invalid(fmt::format("'{}' is used before it is defined", name));
  }

  [[nodiscard]] Result<const SourceGraph*> subgraph(const cnn::Node& node,
                                                    const std::string& attribute,
                                                    std::size_t inputs, std::size_t outputs) const {
    for (const SourceGraph& child : source.subgraphs) {
      if (child.node != node.name || child.attribute != attribute) continue;
      if (child.graph.inputs.size() == inputs && child.graph.outputs.size() == outputs)
        return &child;
    }
    return cnn::error_in(node, ErrorKind::invalid,
                         fmt::format("'{}' must be a graph with {} inputs and {} outputs",
                                     attribute, inputs, outputs));
  }
};

std::int64_t weight_bytes_of(const SourceGraph& source) {
  std::int64_t bytes = 0;
  for (const auto& [name, tensor] : source.graph.weights) bytes += std::ssize(tensor.data);
  for (const SourceGraph& child : source.subgraphs) bytes += weight_bytes_of(child);
  return bytes;
}

class Lowering {
 public:
  Lowering(const SourceGraph& source, Int8Weights int8)
      : builder_(source.graph, weight_bytes_of(source)), quantised_(builder_, tensors_, int8) {}

  Result<cnn::Graph> run(const SourceGraph& source, Rounding rounding) {
    note_reads(source);
    Names inputs;
    for (const cnn::Value& input : source.graph.inputs) inputs.push_back(input.name);
    HYPS_TRY(Names results, inline_graph(source, nullptr, inputs));
    for (std::string& result : results) {
      if (sequences_.contains(result)) {
        return Error{ErrorKind::unsupported,
                     "an output is a sequence; export the model with tensor outputs"};
      }
      if (tensors_.is_marked(result)) result = tensors_.to_float(result);
    }
    HYPS_TRY(cnn::Graph graph, builder_.finish(results));
    if (tensors_.clamped_values().empty()) return graph;
    return with_integer_arithmetic(graph, tensors_.clamped_values(), rounding);
  }

 private:
  void note_reads(const SourceGraph& source) {
    for (const cnn::Node& node : source.graph.nodes)
      read_.insert(node.inputs.begin(), node.inputs.end());
    for (const cnn::Value& output : source.graph.outputs) read_.insert(output.name);
    for (const SourceGraph& child : source.subgraphs) note_reads(child);
    read_.erase("");
  }

  Status spend(std::size_t steps) {
    steps_ += steps;
    if (steps_ <= kMaxLoweringSteps) return builder_.status();
    return Error{
        ErrorKind::unsupported,
        "the model is too large once its loops are unrolled; export it without long loops"};
  }

  Result<Names> inline_graph(const SourceGraph& source, const Scope* outer,
                             const Names& arguments) {
    const cnn::Graph& graph = source.graph;
    Scope scope{source, outer, {}};
    for (const auto& [name, tensor] : graph.weights) {
      std::string& weight = weights_[&tensor];
      if (weight.empty()) weight = builder_.add_weight(name, tensor);
      if (source.int8_weights.contains(name)) tensors_.mark(weight, ::onnx::TensorProto::INT8);
      scope.values[name] = weight;
    }
    HYPS_CHECK(spend(graph.weights.size() + graph.inputs.size() + graph.outputs.size()));
    for (std::size_t i = 0; i < arguments.size(); ++i)
      scope.values[graph.inputs[i].name] = arguments[i];
    for (const cnn::Node& node : graph.nodes) HYPS_CHECK(inline_node(node, scope));
    Names results;
    for (const cnn::Value& output : graph.outputs) {
      HYPS_TRY(results.emplace_back(), scope.find(output.name));
    }
    return results;
  }

  Status inline_node(cnn::Node node, Scope& scope) {
    HYPS_CHECK(spend(1 + node.inputs.size() + node.outputs.size()));
    for (std::string& input : node.inputs) {
      HYPS_TRY(input, scope.find(input));
    }
    const cnn::Operator* op = cnn::find_operator(node.op);
    while (op != nullptr && node.outputs.size() > op->required_outputs &&
           !read_.contains(node.outputs.back())) {
      node.outputs.pop_back();
    }
    builder_.set_origin(node);
    HYPS_TRY(const Names results, op != nullptr ? add_ordinary(node) : lower_node(node, scope));
    if (const Status& status = builder_.status(); !status) {
      return op != nullptr ? status.error()
                           : cnn::error_in(node, status.error().kind, status.error().message);
    }
    for (std::size_t i = 0; i < node.outputs.size(); ++i)
      scope.values[node.outputs[i]] = results.at(i);
    return {};
  }

  [[nodiscard]] Status check_tensors(const cnn::Node& node, const Names& names,
                                     bool may_be_quantised = false) const {
    for (const std::string& name : names) {
      if (sequences_.contains(name)) {
        return cnn::error_in(node, ErrorKind::unsupported,
                             "needs a tensor but is given a sequence");
      }
      if (tensors_.is_marked(name) && !may_be_quantised) {
        return cnn::error_in(node, ErrorKind::unsupported,
                             "'" + name + "' must be dequantised first");
      }
    }
    return {};
  }

  Result<Names> add_ordinary(const cnn::Node& node) {
    if (node.op == "Identity") {
      HYPS_CHECK(cnn::check_form(node, {}));
      return node.inputs;
    }
    HYPS_CHECK(check_tensors(node, node.inputs, /*may_be_quantised=*/true));
    return quantised_.add(node);
  }

  Result<Names> lower_node(const cnn::Node& node, const Scope& scope) {
    using Kind = Lowered::Kind;
    const Kind kind = lowered_operators().at(node.op).kind;
    if (kind == Kind::loop) return unroll(node, scope);
    Names tensors = node.inputs;
    if (kind == Kind::sequence) {
      std::erase_if(tensors, [&](const std::string& name) { return sequences_.contains(name); });
    }
    HYPS_CHECK(check_tensors(node, tensors, kind == Kind::quantised));
    if (kind == Kind::quantised) return quantised_.lower(node);
    if (kind == Kind::attention) return lower_attention(builder_, node);
    if (kind == Kind::branch) return branch(node, scope);
    if (kind == Kind::sequence) {
      HYPS_TRY(const std::string result, sequences_.lower(node));
      return Names{result};
    }
    const cnn::Form form{.inputs = {2, 2},
                         .attributes = {{"saturate", cnn::AttributeKind::integer}}};
    HYPS_CHECK(cnn::check_form(node, form));
    return Names{builder_.cast(node.inputs[0], builder_.value(node.inputs[1]).type)};
  }

  // Returns nullopt if the condition depends on the model's input.
  [[nodiscard]] Result<std::optional<bool>> decide(const cnn::Node& node,
                                                   const std::string& condition) const {
    const cnn::Value value = builder_.value(condition);
    if (value.type != cnn::DType::boolean || value.bytes() != 1) {
      return cnn::error_in(node, ErrorKind::invalid, "the condition must be a single bool");
    }
    const cnn::Tensor* constant = builder_.constant(condition);
    if (constant == nullptr) return std::optional<bool>();
    return std::optional(constant->values<std::uint8_t>()[0] != 0);
  }

  Result<Names> branch(const cnn::Node& node, const Scope& scope) {
    HYPS_CHECK(cnn::check_form(node, {.outputs = cnn::kAny}));
    const auto take = [&](bool holds) -> Result<Names> {
      HYPS_TRY(const auto* body,
               scope.subgraph(node, holds ? "then_branch" : "else_branch", 0, node.outputs.size()));
      return inline_graph(*body, &scope, {});
    };
    HYPS_TRY(const auto holds, decide(node, node.inputs[0]));
    if (holds) return take(*holds);
    HYPS_TRY(Names results, take(true));
    HYPS_TRY(const Names others, take(false));
    builder_.set_origin(node);
    for (std::size_t i = 0; i < results.size(); ++i) {
      HYPS_CHECK(check_tensors(node, {results[i], others[i]}));
      HYPS_TRY(results[i], select(node, builder_.value(results[i]), builder_.value(others[i])));
    }
    return results;
  }

  // Chooses between the results of both branches at run time. If their lengths may differ, it
  // concatenates them and gathers the chosen one's rows.
  Result<std::string> select(const cnn::Node& node, const cnn::Value& a, const cnn::Value& b) {
    const std::string condition = builder_.reshape(node.inputs[0], {});
    if (a.shape == b.shape && (a.shape.empty() || (!a.measured && !b.measured))) {
      return builder_.add("Where", {condition, a.name, b.name});
    }
    if (a.shape.size() != b.shape.size()) {
      return cnn::error_in(node, ErrorKind::unsupported,
                           "the branches differ in rank, so the condition must be a constant");
    }
    const std::int64_t axis =
        a.shape == b.shape ? 0 : std::ranges::mismatch(a.shape, b.shape).in1 - a.shape.begin();
    const auto for_rows = [&](const std::string& flag, const cnn::Value& x) {
      const std::string length =
          builder_.add("Gather", {builder_.add("Shape", {x.name}), builder_.list({axis})});
      return builder_.add("Expand", {flag, length});
    };
    const std::string mask =
        builder_.concat({for_rows(condition, a), for_rows(builder_.add("Not", {condition}), b)}, 0);
    const std::string rows = builder_.with_axis("Squeeze", builder_.add("NonZero", {mask}), 0);
    return builder_.add("Gather", {builder_.concat({a.name, b.name}, axis), rows},
                        {{"axis", axis}});
  }

  // The body maps (iteration, condition, state...) to (condition, state..., scan outputs...).
  Result<Names> unroll(const cnn::Node& node, const Scope& scope) {
    const cnn::Form form{.inputs = {0, node.outputs.size() + 2}, .outputs = cnn::kAny};
    HYPS_TRY(const auto context, builder_.check(node, form));
    if (sequences_.contains(context.has_input(0) ? node.inputs[0] : "")) {
      return context.error("the trip count must be a tensor");
    }
    HYPS_TRY(const auto trips,
             cnn::ops::listed_integers(context, "the trip count", 0, {INT64_MAX}));
    if (trips.size() != 1) return context.error("the trip count must be a single number");
    Names arguments = node.inputs;
    arguments.resize(std::max<std::size_t>(arguments.size(), 2));
    if (std::count(arguments.begin() + 2, arguments.end(), "") > 0) {
      return context.error("an initial value is missing");
    }
    HYPS_TRY(const auto* body,
             scope.subgraph(node, "body", arguments.size(), node.outputs.size() + 1));
    if (arguments[1].empty()) arguments[1] = builder_.cast(builder_.scalar(1), cnn::DType::boolean);
    const std::size_t carried = arguments.size() - 1;
    std::vector<Names> scans(node.outputs.size() + 1 - carried);
    for (std::int64_t i = 0; i < trips[0]; ++i) {
      HYPS_TRY(const auto holds, decide(node, arguments[1]));
      if (!holds) {
        return context.unsupported(
            "the condition must be a constant; export the model with a fixed number of iterations");
      }
      if (!*holds) break;
      arguments[0] = builder_.add_weight("iteration", cnn::Tensor::integers({}, {i}));
      HYPS_TRY(const Names results, inline_graph(*body, &scope, arguments));
      std::copy_n(results.begin(), carried, arguments.begin() + 1);
      for (std::size_t k = 0; k < scans.size(); ++k) scans[k].push_back(results[carried + k]);
    }
    builder_.set_origin(node);
    Names results(arguments.begin() + 2, arguments.end());
    for (Names& scan : scans) {
      if (scan.empty())
        return context.unsupported("a loop with scan outputs must run at least once");
      HYPS_CHECK(check_tensors(node, scan));
      for (std::string& part : scan) part = builder_.with_axis("Unsqueeze", part, 0);
      results.push_back(builder_.concat(std::move(scan), 0));
    }
    return results;
  }

  GraphBuilder builder_;
  Quantisation tensors_{builder_};
  QuantisedOperators quantised_;
  Sequences sequences_{builder_};
  std::map<const cnn::Tensor*, std::string> weights_;  // Iterations share the weights of a body.
  std::set<std::string> read_;                         // names that any graph of the source reads
  std::size_t steps_ = 0;
};

}  // namespace

bool is_lowered(const std::string& domain, const std::string& op, int opset) {
  const auto found = lowered_operators().find(op);
  return found != lowered_operators().end() && found->second.domain == domain &&
         opset >= found->second.since;
}

Result<cnn::Graph> lower(SourceGraph source, Rounding rounding, Int8Weights int8) {
  const auto needs_lowering = [](const cnn::Node& node) {
    // Recurrent layers may omit outputs, which the builder names.
    const bool is_recurrent = node.op == "LSTM" || node.op == "GRU" || node.op == "RNN";
    return lowered_operators().contains(node.op) ||
           (is_recurrent && std::ranges::count(node.outputs, "") > 0);
  };
  if (source.int8_weights.empty() && std::ranges::none_of(source.graph.nodes, needs_lowering)) {
    return std::move(source.graph);
  }
  return Lowering(source, int8).run(source, rounding);
}

}  // namespace hyps::onnx

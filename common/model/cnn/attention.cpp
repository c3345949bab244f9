#include "common/model/cnn/attention.hpp"

#include <algorithm>
#include <map>
#include <optional>

#include "common/model/cnn/operator.hpp"

namespace hyps::cnn {
namespace {

using Adjustment = Attention::Adjustment;

struct MatrixProduct {
  Attention::Matrix left;
  Attention::Matrix right;
};

// Accepts equations such as "bhid,bhjd->bhij", whose terms begin with the same batch axes.
std::optional<MatrixProduct> einsum_product(const NodeContext& context) {
  std::string equation = context.text("equation", "");
  std::erase(equation, ' ');
  const std::size_t size = equation.find(',');
  if (size < 2 || equation.size() != 3 * size + 3 || equation.find("->") != 2 * size + 1) return {};
  const std::string batch = equation.substr(0, size - 2);
  const std::string left = equation.substr(size - 2, 2);
  const std::string right = equation.substr(2 * size - 1, 2);
  const char row = equation[equation.size() - 2];
  const char column = equation.back();
  const char depth = left[left[0] == row ? 1 : 0];
  const std::string labels = batch + row + column + depth;
  const auto is_repeated = [&](char label) {
    return label != '.' && std::ranges::count(labels, label) > 1;
  };
  const bool is_product =
      equation == batch + left + "," + batch + right + "->" + batch + row + column &&
      std::ranges::is_permutation(left, std::string{row, depth}) &&
      std::ranges::is_permutation(right, std::string{depth, column}) &&
      (left + right).find('.') == std::string::npos;
  // Only an ellipsis at the front broadcasts as MatMul does.
  const bool has_inner_ellipsis = batch.find('.') != std::string::npos && batch[0] != '.';
  if (!is_product || has_inner_ellipsis || std::ranges::any_of(labels, is_repeated)) return {};
  const auto extent_of_depth = [&](std::size_t input, const std::string& term) {
    return *(context.shape(input).end() - (term[0] == depth ? 2 : 1));
  };
  if (extent_of_depth(0, left) != extent_of_depth(1, right)) return {};
  return MatrixProduct{{context.node.inputs[0], left[0] == depth},
                       {context.node.inputs[1], right[1] == depth}};
}

bool spans_keys(const Shape& view, std::int64_t keys) {
  std::int64_t count = 1;
  for (auto extent = view.rbegin(); extent != view.rend() && count < keys; ++extent)
    count *= *extent;
  return count == keys;
}

class AttentionFinder {
 public:
  explicit AttentionFinder(const Graph& graph) : graph_(graph) {
    for (std::size_t i = 0; i < graph.nodes.size(); ++i) {
      for (const std::string& name : graph.nodes[i].inputs) readers_[name].push_back(i);
      for (const std::string& name : graph.nodes[i].outputs) producers_[name] = i;
    }
    for (const Value& output : graph.outputs) readers_[output.name].push_back(kOutside);
  }

  std::optional<Attention> around(std::size_t softmax) {
    const Node& node = graph_.nodes[softmax];
    const Kernel kernel = kernel_of(softmax);
    const auto* extents = std::get_if<SoftmaxKernel>(&kernel);
    found_ = {};
    found_.nodes = {softmax};
    score_count_ = element_count(graph_.value(node.outputs[0]).shape);
    if (extents == nullptr || extents->inner != 1 || !add_scores(node.inputs[0]) ||
        extents->length != found_.scores.back() || !add_result(node.outputs[0])) {
      return {};
    }
    const auto fits = [&](const Adjustment& each) {
      return spans_keys(each.view, extents->length);
    };
    if (!std::ranges::all_of(found_.adjustments, fits)) return {};
    std::ranges::sort(found_.nodes);
    return found_;
  }

 private:
  static constexpr std::size_t kOutside = ~std::size_t{0};
  static constexpr std::size_t kMaxNodes = 64;    // It bounds the recursion.
  static constexpr std::int64_t kMinColumns = 4;  // Engines multiply by vectors.

  [[nodiscard]] Kernel kernel_of(std::size_t index) const {
    const Node& node = graph_.nodes[index];
    return acting_operator(graph_, node)->kernel(context_of(graph_, node));
  }
  [[nodiscard]] bool is_view(std::size_t index) const {
    return std::holds_alternative<ViewKernel>(kernel_of(index)) &&
           graph_.nodes[index].outputs.size() == 1;
  }
  [[nodiscard]] std::optional<float> scalar(const std::string& name) const {
    const auto weight = graph_.weights.find(name);
    if (weight == graph_.weights.end() || weight->second.type != DType::f32 ||
        weight->second.f32().size() != 1) {
      return {};
    }
    return weight->second.f32()[0];
  }

  // Returns nothing unless the node multiplies two activations.
  [[nodiscard]] std::optional<MatrixProduct> product_of(std::size_t index) const {
    const Node& node = graph_.nodes[index];
    const auto is_matrix = [&](const std::string& name) {
      const auto value = graph_.values.find(name);
      return value != graph_.values.end() && value->second.shape.size() >= 2 &&
             value->second.bytes() > 0 && !value->second.measured;
    };
    if (node.inputs.size() != 2 || !std::ranges::all_of(node.inputs, is_matrix)) return {};
    if (node.op == "Einsum") return einsum_product(context_of(graph_, node));
    if (node.op != "MatMul") return {};
    return MatrixProduct{{node.inputs[0]}, {node.inputs[1]}};
  }

  // The node that makes a value as large as the scores, which has one reader.
  [[nodiscard]] std::optional<std::size_t> private_producer(const std::string& name) const {
    const auto producer = producers_.find(name);
    if (producer == producers_.end() || readers_.at(name).size() != 1 ||
        element_count(graph_.value(name).shape) != score_count_ ||
        found_.nodes.size() > kMaxNodes) {
      return {};
    }
    return producer->second;
  }

  // Follows `name` back to the product of queries and keys. On failure, it adds nothing.
  bool add_scores(const std::string& name) {  // NOLINT(misc-no-recursion): bounded
    const auto index = private_producer(name);
    if (!index) return false;
    found_.nodes.push_back(*index);
    const Node& node = graph_.nodes[*index];
    const Shape& shape = graph_.value(name).shape;
    if (const auto product = product_of(*index); product && shape.back() >= kMinColumns) {
      found_.queries = product->left;
      found_.keys = product->right;
      found_.scores = shape;
      return true;
    }
    if (is_view(*index) ? add_scores(node.inputs[0]) : add_adjustment(node, shape)) return true;
    found_.nodes.pop_back();
    return false;
  }

  bool add_adjustment(const Node& node, const Shape& view) {  // NOLINT(misc-no-recursion)
    using enum Adjustment::Kind;
    const auto& in = node.inputs;
    const auto adjust = [&](const std::string& scores,
                            Adjustment adjustment) {  // NOLINT(misc-no-recursion)
      if (!add_scores(scores)) return false;
      if (adjustment.kind == add) {
        add_terms(adjustment.operand, view);
      } else {
        found_.adjustments.push_back(std::move(adjustment));
      }
      return true;
    };
    if (node.op == "Where") {
      if (const auto filler = scalar(in[1])) return adjust(in[2], {fill_if, in[0], view, *filler});
      const auto filler = scalar(in[2]);
      return filler && adjust(in[1], {fill_unless, in[0], view, *filler});
    }
    if (node.op == "Sub" || node.op == "Div")
      return adjust(in[0], {node.op == "Sub" ? subtract : divide, in[1], view});
    if (node.op != "Add" && node.op != "Mul") return false;
    const auto kind = node.op == "Add" ? add : multiply;
    return adjust(in[0], {kind, in[1], view}) || adjust(in[1], {kind, in[0], view});
  }

  // A bias that is itself a broadcast sum, such as SAM's, is added term by term.
  void add_terms(const std::string& name, const Shape& view) {  // NOLINT(misc-no-recursion)
    const auto index = private_producer(name);
    if (!index || !(is_view(*index) || graph_.nodes[*index].op == "Add")) {
      found_.adjustments.push_back({Adjustment::Kind::add, name, view});
      return;
    }
    found_.nodes.push_back(*index);
    const Node& node = graph_.nodes[*index];
    if (is_view(*index)) return add_terms(node.inputs[0], context_of(graph_, node).shape(0));
    for (const std::string& term : node.inputs) add_terms(term, graph_.value(name).shape);
  }

  // PyTorch writes Where(IsNaN(x), 0, x) after the softmax.
  [[nodiscard]] bool clear_nan(const std::vector<std::size_t>& readers) const {
    if (readers.size() != 2 || readers[1] == kOutside) return false;
    const Node& test = graph_.nodes[readers[0]];
    const Node& choice = graph_.nodes[readers[1]];
    return test.op == "IsNaN" && choice.op == "Where" && choice.inputs[0] == test.outputs[0] &&
           readers_.at(test.outputs[0]).size() == 1 && scalar(choice.inputs[1]) == 0.0F;
  }

  [[nodiscard]] bool swaps_last_axes(std::size_t index) const {
    const Node& node = graph_.nodes[index];
    const Shape order = context_of(graph_, node).integers("perm");
    Shape wanted;
    for (std::int64_t axis = 0; axis < std::ssize(found_.scores); ++axis) wanted.push_back(axis);
    std::swap(wanted[wanted.size() - 2], wanted.back());
    return node.op == "Transpose" && order == wanted &&
           graph_.value(node.inputs[0]).shape == found_.scores;
  }

  // Follows the probabilities to their product with the values.
  bool add_result(std::string name) {
    for (bool is_transposed = false;;) {
      const std::vector<std::size_t>& readers = readers_[name];
      const bool clears = clear_nan(readers);
      if (!clears && (readers.size() != 1 || readers[0] == kOutside)) return false;
      found_.clears_nan |= clears;
      found_.nodes.insert(found_.nodes.end(), readers.begin(), readers.end());
      const std::size_t index = readers.back();
      if (const auto product = product_of(index))
        return add_values(*product, {name, is_transposed}, graph_.nodes[index].outputs[0]);
      if (is_transposed) return false;
      is_transposed = swaps_last_axes(index);
      if (!clears && !is_transposed && !is_view(index)) return false;
      name = graph_.nodes[index].outputs[0];
    }
  }

  // The product is either P * V, or its transpose V' * P'.
  bool add_values(const MatrixProduct& product, const Attention::Matrix& probabilities,
                  const std::string& result) {
    const bool is_right = product.right.name == probabilities.name;
    const Attention::Matrix& own = is_right ? product.right : product.left;
    if ((own.is_transposed != probabilities.is_transposed) != is_right) return false;
    found_.values = is_right ? product.left : product.right;
    found_.values.is_transposed = found_.values.is_transposed != is_right;
    found_.result = {result, is_right};
    Shape shape = graph_.value(result).shape;
    if (is_right) std::swap(shape[shape.size() - 2], shape.back());
    if (shape.back() < kMinColumns) return false;
    shape.back() = found_.scores.back();
    return shape == found_.scores &&
           (probabilities.is_transposed || graph_.value(probabilities.name).shape == shape);
  }

  const Graph& graph_;
  std::map<std::string, std::vector<std::size_t>> readers_;
  std::map<std::string, std::size_t> producers_;
  Attention found_;
  std::int64_t score_count_ = 0;
};

}  // namespace

std::vector<std::string> Attention::inputs() const {
  std::vector<std::string> names{queries.name, keys.name, values.name};
  for (const Adjustment& adjustment : adjustments) names.push_back(adjustment.operand);
  return names;
}

std::vector<Attention> find_attentions(const Graph& graph) {
  std::vector<Attention> attentions;
  std::optional<AttentionFinder> finder;
  std::vector<bool> is_taken(graph.nodes.size());
  for (std::size_t i = 0; i < graph.nodes.size(); ++i) {
    const Node& node = graph.nodes[i];
    if (node.op != "Softmax" || graph.value(node.outputs[0]).bytes() <= kAttentionBlockBytes)
      continue;
    if (!finder) finder.emplace(graph);
    auto found = finder->around(i);
    if (!found || std::ranges::any_of(found->nodes, [&](std::size_t n) { return is_taken[n]; }))
      continue;
    for (const std::size_t index : found->nodes) is_taken[index] = true;
    attentions.push_back(std::move(*found));
  }
  return attentions;
}

}  // namespace hyps::cnn

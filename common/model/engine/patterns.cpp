#include "common/model/engine/patterns.hpp"

#include <algorithm>
#include <cmath>
#include <map>
#include <numbers>
#include <optional>

namespace hyps::engine {
namespace {

using Unary = cnn::UnaryKernel;
using Binary = cnn::BinaryKernel;

class Finder {
 public:
  Finder(const cnn::Graph& graph, Program& program) : graph_(graph), program_(program) {
    for (auto& group : program) makers_[group.head.outputs.front()] = &group.head;
  }

  void run() {
    for (auto& group : program_) {
      auto& op = group.head;
      replace(op, Unary::Function::hard_swish, hard_swish_of(op));
      replace(op, Unary::Function::swish, swish_of(op));
      replace(op, Unary::Function::gelu, gelu_of(op));
      if (is_square(op)) {
        op.kernel = Binary{Binary::Function::multiply};
        op.inputs[1] = op.inputs[0];
      }
      absorb_padding(op);
      find_expectation(op);
    }
  }

 private:
  using Name = std::optional<std::string>;  // of a value; empty: it is not what was looked for

  // A constant of higher rank adds axes to the result, which a function of x does not.
  void replace(Operation& op, Unary::Function function, const Name& x) const {
    if (!x || graph_.is_weight(*x) || graph_.value(*x).shape != graph_.value(op.outputs[0]).shape)
      return;
    op.kernel = Unary{function, 0, 0};
    op.inputs = {*x};
  }

  [[nodiscard]] const Operation* maker_of(const std::string& value) const {
    const auto maker = makers_.find(value);
    return maker == makers_.end() ? nullptr : maker->second;
  }

  static bool is_binary(const Operation& op, Binary::Function function) {
    const auto* binary = std::get_if<Binary>(&op.kernel);
    return binary != nullptr && binary->function == function && op.inputs.size() == 2;
  }

  [[nodiscard]] bool is_number(const std::string& value, float number) const {
    const auto weight = graph_.weights.find(value);
    return weight != graph_.weights.end() && weight->second.type == cnn::DType::f32 &&
           cnn::element_count(weight->second.shape) == 1 &&
           std::abs(weight->second.f32()[0] - number) <= 1e-6F * number;
  }

  // The other operand, if one of them is this number.
  [[nodiscard]] Name beside(const Operation& op, float number) const {
    if (is_number(op.inputs[1], number)) return op.inputs[0];
    if (is_number(op.inputs[0], number)) return op.inputs[1];
    return std::nullopt;
  }

  // a, of a / 6
  [[nodiscard]] Name sixfold_of(const Operation& op) const {
    if (is_binary(op, Binary::Function::multiply)) return beside(op, 1.0F / 6);
    const bool divides = is_binary(op, Binary::Function::divide) && is_number(op.inputs[1], 6);
    return divides ? Name(op.inputs[0]) : std::nullopt;
  }

  // x, of clip(x + 3, 0, 6)
  [[nodiscard]] Name clipped_at(const std::string& value) const {
    const auto* clip = maker_of(value);
    const auto* unary = clip == nullptr ? nullptr : std::get_if<Unary>(&clip->kernel);
    const bool clips = unary != nullptr && unary->function == Unary::Function::clip &&
                       unary->alpha == 0 && unary->beta == 6;
    const auto* sum = clips ? maker_of(clip->inputs[0]) : nullptr;
    return sum != nullptr && is_binary(*sum, Binary::Function::add) ? beside(*sum, 3)
                                                                    : std::nullopt;
  }

  // x, where one operand of a product is x and `function_of(the other)` is x too.
  template <typename FunctionOf>
  [[nodiscard]] Name factor_of(const Operation& op, const FunctionOf& function_of) const {
    if (!is_binary(op, Binary::Function::multiply)) return std::nullopt;
    for (const std::size_t i : {0U, 1U}) {
      Name x = function_of(op.inputs[1 - i]);
      if (x && *x == op.inputs[i]) return x;
    }
    return std::nullopt;
  }

  // x, of x * clip(x + 3, 0, 6) / 6, x * (clip(x + 3, 0, 6) / 6) or x * hard_sigmoid(x)
  [[nodiscard]] Name hard_swish_of(const Operation& op) const {
    if (const Name product = sixfold_of(op)) {
      const auto* maker = maker_of(*product);
      if (maker == nullptr) return std::nullopt;
      return factor_of(*maker, [&](const std::string& value) { return clipped_at(value); });
    }
    return factor_of(op, [&](const std::string& value) -> Name {
      const auto* maker = maker_of(value);
      const auto* unary = maker == nullptr ? nullptr : std::get_if<Unary>(&maker->kernel);
      if (unary != nullptr && unary->function == Unary::Function::hard_sigmoid) {
        const bool fits = std::abs(6 * unary->alpha - 1) <= 1e-6F && unary->beta == 0.5F;
        return fits ? Name(maker->inputs[0]) : std::nullopt;
      }
      const Name clipped = maker == nullptr ? std::nullopt : sixfold_of(*maker);
      return clipped ? clipped_at(*clipped) : std::nullopt;
    });
  }

  // x, of x * sigmoid(x)
  [[nodiscard]] Name swish_of(const Operation& op) const {
    return factor_of(op, [&](const std::string& value) -> Name {
      const auto* maker = maker_of(value);
      const auto* unary = maker == nullptr ? nullptr : std::get_if<Unary>(&maker->kernel);
      const bool is_sigmoid = unary != nullptr && unary->function == Unary::Function::sigmoid;
      return is_sigmoid ? Name(maker->inputs[0]) : std::nullopt;
    });
  }

  // The other operand, if `value` is the sum or product of it and this number.
  [[nodiscard]] Name operand_of(const std::string& value, Binary::Function function,
                                float number) const {
    const auto* maker = maker_of(value);
    return maker != nullptr && is_binary(*maker, function) ? beside(*maker, number) : std::nullopt;
  }

  // x, of 1 + erf(x / sqrt(2))
  [[nodiscard]] Name doubled_normal_at(const std::string& value) const {
    const Name term = operand_of(value, Binary::Function::add, 1);
    const auto* erf = term ? maker_of(*term) : nullptr;
    if (erf == nullptr || graph_.nodes[erf->node].op != "Erf") return std::nullopt;
    const auto* scaled = maker_of(erf->inputs[0]);
    constexpr float kRoot = std::numbers::sqrt2_v<float>;
    if (scaled != nullptr && is_binary(*scaled, Binary::Function::divide) &&
        is_number(scaled->inputs[1], kRoot)) {
      return scaled->inputs[0];
    }
    return operand_of(erf->inputs[0], Binary::Function::multiply, 1 / kRoot);
  }

  // x, of the product of 0.5, x and 1 + erf(x / sqrt(2)) in any order
  [[nodiscard]] Name gelu_of(const Operation& op) const {
    if (!is_binary(op, Binary::Function::multiply)) return std::nullopt;
    if (const Name product = beside(op, 0.5F)) {
      const auto* maker = maker_of(*product);
      if (maker == nullptr) return std::nullopt;
      return factor_of(*maker, [&](const std::string& value) { return doubled_normal_at(value); });
    }
    for (const std::size_t i : {0U, 1U}) {
      const Name halved = operand_of(op.inputs[i], Binary::Function::multiply, 0.5F);
      const std::string& other = op.inputs[1 - i];
      if (halved && doubled_normal_at(*halved) == other) return other;
      if (halved && doubled_normal_at(other) == halved) return halved;
    }
    return std::nullopt;
  }

  [[nodiscard]] bool is_square(const Operation& op) const {
    const cnn::Node& node = graph_.nodes[op.node];
    if (node.op != "Pow" || !is_number(op.inputs[1], 2)) return false;
    const cnn::Value& result = graph_.value(op.outputs[0]);
    return result.type == cnn::DType::f32 && cnn::element_count(result.shape) > 0;
  }

  // Moves the zeros of a preceding Pad into a convolution's own padding. Such a convolution no
  // longer matches its node, so this is limited to those that never fall back to the reference.
  void absorb_padding(Operation& op) const {
    auto* conv = std::get_if<cnn::ConvKernel>(&op.kernel);
    const auto* maker = conv == nullptr ? nullptr : maker_of(op.inputs[0]);
    const auto* pad = maker == nullptr ? nullptr : std::get_if<cnn::PadKernel>(&maker->kernel);
    if (pad == nullptr || pad->value != 0 || pad->begin.size() != 4) return;
    if (pad->begin[0] + pad->begin[1] + pad->end[0] + pad->end[1] != 0) return;
    const auto is_constant = [&](const std::string& name) {
      return name.empty() || graph_.is_weight(name);
    };
    if (!std::all_of(op.inputs.begin() + 1, op.inputs.end(), is_constant)) return;
    cnn::Window window = conv->window;
    for (std::size_t i = 0; i < 2; ++i) {
      window.pads_begin[i] += pad->begin[i + 2];
      window.pads_end[i] += pad->end[i + 2];
      if (std::max(window.pads_begin[i], window.pads_end[i]) >= window.kernel[i]) return;
    }
    conv->window = std::move(window);
    op.inputs[0] = maker->inputs[0];
  }

  // The operation that makes the first input of `op`, if it has this kind of kernel.
  template <typename Kernel>
  [[nodiscard]] const Operation* source_of(const Operation* op) const {
    const Operation* maker = op == nullptr ? nullptr : maker_of(op->inputs[0]);
    return maker != nullptr && std::holds_alternative<Kernel>(maker->kernel) &&
                   !graph_.is_weight(maker->inputs[0])
               ? maker
               : nullptr;
  }

  // Reshape to [N,sides,bins,M], Transpose to [N,bins,sides,M], Softmax over the bins, and a 1x1
  // convolution to one channel.
  void find_expectation(Operation& op) const {
    const auto* conv = std::get_if<cnn::ConvKernel>(&op.kernel);
    if (conv == nullptr || op.inputs.size() != 2 || !graph_.is_weight(op.inputs[1])) return;
    const Operation* softmax = source_of<cnn::SoftmaxKernel>(&op);
    const Operation* transpose = source_of<cnn::StridedKernel>(softmax);
    const Operation* reshape = source_of<cnn::ViewKernel>(transpose);
    if (reshape == nullptr || graph_.nodes[transpose->node].op != "Transpose") return;
    const cnn::Shape& x = graph_.value(op.inputs[0]).shape;
    if (x.size() != 4 || x[1] > cnn::ExpectationKernel::kMaxBins || cnn::element_count(x) == 0)
      return;
    const auto& along = std::get<cnn::SoftmaxKernel>(softmax->kernel);
    const auto& axes = std::get<cnn::StridedKernel>(transpose->kernel).outputs[0];
    const cnn::Shape ones{1, 1};
    const bool matches =
        graph_.weights.at(op.inputs[1]).shape == cnn::Shape{1, x[1], 1, 1} &&
        conv->window.strides == ones &&
        graph_.value(op.outputs[0]).shape == cnn::Shape{x[0], 1, x[2], x[3]} &&
        along.outer == x[0] && along.length == x[1] && axes[0].source == 0 && axes[1].source == 2 &&
        axes[2].source == 1 &&
        graph_.value(reshape->inputs[0]).shape == cnn::Shape{x[0], x[2] * x[1], x[3]};
    if (!matches) return;
    op.kernel = cnn::ExpectationKernel{x[1]};
    op.inputs[0] = reshape->inputs[0];
  }

  const cnn::Graph& graph_;
  Program& program_;
  std::map<std::string, const Operation*> makers_;
};

}  // namespace

void find_functions(const cnn::Graph& graph, Program& program) { Finder(graph, program).run(); }

}  // namespace hyps::engine

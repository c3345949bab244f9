// Einsum: sums of products over the axes that an equation such as "bij,bjk->bik" names.
#include <algorithm>
#include <map>
#include <string>

#include "common/base/text.hpp"
#include "common/model/cnn/limits.hpp"
#include "common/model/cnn/ops/support/check.hpp"

namespace hyps::cnn::ops {

namespace {

// Every axis has one label. Those under an ellipsis are digits, aligned at the last axis.
struct Equation {
  std::vector<std::string> operands;
  std::string output;
  std::string summed;
  std::map<char, std::int64_t> extents;

  [[nodiscard]] Shape shape_of(const std::string& labels) const {
    Shape shape;
    for (const char label : labels) shape.push_back(extents.at(label));
    return shape;
  }
};

// Replaces the ellipsis with `count` digits. Returns false if the term has other than letters.
bool expand_ellipsis(std::string& term, std::size_t count) {
  const std::size_t ellipsis = term.find("...");
  if (ellipsis != std::string::npos) term.erase(ellipsis, 3);
  const bool has_only_letters =
      std::ranges::all_of(lower_case(term), [](char c) { return c >= 'a' && c <= 'z'; });
  for (std::size_t i = 0; ellipsis != std::string::npos && i < count; ++i) {
    term.insert(ellipsis, 1, static_cast<char>('0' + i));
  }
  return has_only_letters;
}

Status add_operand(const NodeContext& context, std::string term, Equation& equation) {
  const std::size_t input = equation.operands.size();
  const Shape& shape = context.shape(input);
  HYPS_CHECK(check_rank(context, input, 0, kMaxRank));
  const std::size_t hidden = shape.size() + 3 - std::min(term.size(), shape.size() + 3);
  if (!context.has_input(input) || !expand_ellipsis(term, hidden) || term.size() != shape.size()) {
    return context.error("the equation must have one letter for each axis of input " +
                         std::to_string(input));
  }
  for (std::size_t axis = 0; axis < shape.size(); ++axis) {
    std::int64_t& extent = equation.extents.try_emplace(term[axis], 1).first->second;
    if (extent == 1) extent = shape[axis];
    const bool is_square = shape[term.find(term[axis])] == shape[axis];
    if (!is_square || shape[axis] == 0 || (shape[axis] != 1 && shape[axis] != extent)) {
      return context.error("axes with the same label must have the same nonzero extent");
    }
  }
  equation.operands.push_back(std::move(term));
  return {};
}

Result<Equation> parse_equation(const NodeContext& context) {
  std::string text = context.text("equation", "");
  std::erase(text, ' ');
  const std::size_t arrow = text.find("->");
  const std::string left = text.substr(0, arrow);
  if (std::ranges::count(left, ',') + 1 != std::ssize(context.inputs)) {
    return context.error("the equation must have one term for each input");
  }
  Equation equation;
  for (std::size_t begin = 0; begin <= left.size();) {
    const std::size_t end = std::min(left.find(',', begin), left.size());
    HYPS_CHECK(add_operand(context, left.substr(begin, end - begin), equation));
    begin = end + 1;
  }
  std::size_t hidden = 0;
  std::string implied = "...";
  for (const auto& [label, extent] : equation.extents) {
    if (label <= '9') ++hidden;
    if (label > '9' && std::ranges::count(left, label) == 1) implied += label;
  }
  equation.output = arrow == std::string::npos ? implied : text.substr(arrow + 2);
  const auto is_valid = [&equation](char label) {
    return equation.extents.contains(label) && std::ranges::count(equation.output, label) == 1;
  };
  if (!expand_ellipsis(equation.output, hidden) ||
      !std::ranges::all_of(equation.output, is_valid)) {
    return context.error("the equation's output must have distinct labels of its inputs");
  }
  for (const auto& [label, extent] : equation.extents) {
    if (equation.output.find(label) == std::string::npos) equation.summed += label;
  }
  return equation;
}

Values infer_einsum(const NodeContext& context) {
  HYPS_CHECK(check_floats(context));
  HYPS_TRY(const Equation equation, parse_equation(context));
  if (!shape_fault(equation.shape_of(equation.summed), DType::f32).empty()) {
    return context.unsupported("it sums over too many elements; split it into several nodes");
  }
  return one_map(context, equation.shape_of(equation.output));
}

std::int64_t einsum_flops(const NodeContext& context) {
  const Equation equation = parse_equation(context).value();
  return capped_product({std::ssize(equation.operands), output_elements(context),
                         element_count(equation.shape_of(equation.summed))});
}

// Visits all combinations of some labels, the last one fastest, and moves one pointer per operand.
class LabelCounter {
 public:
  LabelCounter(const NodeContext& context, const Equation& equation, const std::string& labels) {
    for (const char label : labels) {
      Digit& digit = digits_.emplace_back();
      digit.extent = equation.extents.at(label);
      for (std::size_t i = 0; i < equation.operands.size(); ++i) {
        const Shape& shape = context.shape(i);
        std::int64_t& step = digit.steps.emplace_back();
        for (std::size_t axis = 0; axis < shape.size(); ++axis) {
          if (equation.operands[i][axis] != label || shape[axis] == 1) continue;
          step += extent_product(shape, axis + 1, shape.size());
        }
      }
    }
  }

  // After the last combination, returns false and the pointers to where they began.
  bool next(std::vector<const float*>& pointers) {
    for (auto digit = digits_.rbegin(); digit != digits_.rend(); ++digit) {
      const std::int64_t move = digit->index + 1 < digit->extent ? 1 : -digit->index;
      digit->index += move;
      for (std::size_t i = 0; i < pointers.size(); ++i) pointers[i] += move * digit->steps[i];
      if (move == 1) return true;
    }
    return false;
  }

 private:
  struct Digit {
    std::int64_t index = 0;
    std::int64_t extent = 0;
    std::vector<std::int64_t> steps;
  };
  std::vector<Digit> digits_;
};

std::vector<Tensor> run_einsum(const NodeContext& context, const Operands& inputs) {
  const Equation equation = parse_equation(context).value();
  LabelCounter outputs(context, equation, equation.output);
  LabelCounter terms(context, equation, equation.summed);
  std::vector<const float*> factors;
  factors.reserve(inputs.size());
  for (const Tensor* input : inputs) factors.push_back(input->f32().data());
  std::vector<float> y;
  y.reserve(static_cast<std::size_t>(output_elements(context)));
  do {
    double sum = 0;
    do {
      double product = 1;
      for (const float* factor : factors) product *= *factor;
      sum += product;
    } while (terms.next(factors));
    y.push_back(static_cast<float>(sum));
  } while (outputs.next(factors));
  return {Tensor::floats(context.outputs[0].shape, std::move(y))};
}

}  // namespace

Operator einsum() {
  return {.type = "Einsum",
          .opset_min = 12,
          .forms = {{.inputs = {1, kAny}, .attributes = {{"equation", AttributeKind::text}}}},
          .role = LayerRole::starts,
          .outputs = infer_einsum,
          .flops = einsum_flops,
          .reference = run_einsum};
}

}  // namespace hyps::cnn::ops

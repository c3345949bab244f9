#include "common/model/onnx/exact_operators.hpp"

#include <algorithm>
#include <cmath>
#include <numeric>

#include "common/model/cnn/ops/support/check.hpp"
#include "common/model/cnn/weight_scales.hpp"

namespace hyps::onnx {

namespace {

using cnn::Quantiser;
using Limits = cnn::IntegerConvKernel;

constexpr std::int64_t kLargestExactSum = std::int64_t{1} << 24;
constexpr std::int64_t kLargestStep = Quantiser::kLevels - 1;  // from any zero point

// The operands of an IntegerConv.
struct IntegerOperands {
  std::vector<std::int8_t> weights;
  std::vector<float> biases;
  std::vector<float> multipliers;
};

// Appends one output channel. Returns false if int8 or the kernel's limits cannot hold it.
bool append_channel(const std::vector<float>& weights, double scale, double bias,
                    const Quantiser& input, const Quantiser& output, IntegerOperands& operands) {
  if (!(scale > 0) || !std::isfinite(bias)) return false;
  const auto multiplier = [&] { return scale * input.scale / output.scale; };
  const auto bias_steps = [&] { return std::rint(bias / (scale * input.scale)); };
  // Dead channels have tiny weights. Bits that are dropped here are far below one output step.
  while (multiplier() < Limits::kMinMultiplier || std::abs(bias_steps()) > Limits::kMaxBias) {
    scale *= 2;
  }
  for (const float weight : weights) {
    const double steps = std::rint(weight / scale);
    if (!(std::abs(steps) <= INT8_MAX)) return false;  // XNNPACK does not allow -128.
    operands.weights.push_back(static_cast<std::int8_t>(steps));
  }
  operands.biases.push_back(static_cast<float>(bias_steps()));
  operands.multipliers.push_back(static_cast<float>(multiplier()));
  return multiplier() <= Limits::kMaxMultiplier;
}

// `axis` is that of the output channels in the node's weights: the first or the last.
std::optional<IntegerOperands> integer_operands(const GraphBuilder& builder, const cnn::Node& node,
                                                std::size_t axis, const Quantiser& input,
                                                const Quantiser& output) {
  const cnn::Tensor* weights = builder.constant(node.inputs[1]);
  const cnn::Tensor* scales = builder.constant(cnn::scales_name(node.inputs[1]));
  const bool has_bias = node.inputs.size() > 2 && !node.inputs[2].empty();
  const cnn::Tensor* bias = has_bias ? builder.constant(node.inputs[2]) : nullptr;
  if (weights == nullptr || scales == nullptr || weights->data.empty()) return std::nullopt;
  const std::int64_t channels = weights->shape[axis];
  const std::int64_t depth = cnn::element_count(weights->shape) / channels;
  const auto is_per_channel = [&](const cnn::Tensor* tensor) {
    return tensor != nullptr && std::ssize(tensor->f32()) == channels && !tensor->shape.empty() &&
           tensor->shape[tensor == scales ? axis : tensor->shape.size() - 1] == channels;
  };
  if (depth > Limits::kMaxProducts || (has_bias && !is_per_channel(bias)) ||
      (scales->f32().size() > 1 && !is_per_channel(scales))) {
    return std::nullopt;
  }
  IntegerOperands operands;
  std::vector<float> row(static_cast<std::size_t>(depth));
  for (std::size_t m = 0; std::cmp_less(m, channels); ++m) {
    for (std::size_t k = 0; k < row.size(); ++k) {
      row[k] =
          weights
              ->f32()[axis == 0 ? m * row.size() + k : k * static_cast<std::size_t>(channels) + m];
    }
    if (!append_channel(row, scales->f32()[m % scales->f32().size()],
                        bias == nullptr ? 0 : bias->f32()[m], input, output, operands)) {
      return std::nullopt;
    }
  }
  return operands;
}

cnn::NodeContext context_for(const GraphBuilder& builder, const cnn::Node& node) {
  cnn::NodeContext context{node, builder.opset(), {}, {}, {}};
  for (const std::string& input : node.inputs) {
    context.inputs.push_back(builder.value(input));
    context.constants.push_back(builder.constant(input));
  }
  return context;
}

// The number of steps between each element and the zero point.
std::string add_steps(GraphBuilder& builder, const std::string& x, const Quantiser& quantiser) {
  return add_quantise(builder, x, quantiser, Quantiser{1, quantiser.zero_point}.values());
}

// ReduceSum or ReduceMax over the axes [begin, end), in the form of the graph's opset.
std::string add_reduction(GraphBuilder& builder, const std::string& op, const std::string& x,
                          std::size_t begin, std::size_t end) {
  std::vector<std::int64_t> axes(end - begin);
  std::iota(axes.begin(), axes.end(), begin);
  if (builder.opset() < (op == "ReduceSum" ? 13 : 18))
    return builder.add(op, {x}, {{"axes", axes}});
  return builder.add(op, {x, builder.list(axes)});
}

}  // namespace

std::string add_quantise(GraphBuilder& builder, const std::string& x, const Quantiser& quantiser,
                         std::vector<float> values) {
  Attributes attributes{{"scale", quantiser.scale},
                        {"zero_point", std::int64_t{quantiser.zero_point}}};
  if (!values.empty()) attributes["values"] = std::move(values);
  return builder.add("Quantise", {x}, std::move(attributes));
}

std::optional<std::string> add_integer_layer(GraphBuilder& builder, const cnn::Node& node,
                                             const Quantiser& input, const Quantiser& output) {
  const cnn::NodeContext context = context_for(builder, node);
  const bool is_conv = node.op == "Conv";
  if (context.shape(1).size() != (is_conv ? 4U : 2U) || context.integer("transA", 0) != 0 ||
      context.real("alpha", 1) != 1 || context.real("beta", 1) != 1) {
    return std::nullopt;
  }
  const std::size_t axis = is_conv || context.integer("transB", 0) != 0 ? 0 : 1;
  auto operands = integer_operands(builder, node, axis, input, output);
  if (!operands) return std::nullopt;

  // A matrix product is a 1x1 convolution of one image for each row.
  const std::int64_t channels = std::ssize(operands->biases);
  const std::int64_t depth = std::ssize(operands->weights) / channels;
  const cnn::Shape filter = is_conv ? context.shape(1) : cnn::Shape{channels, depth, 1, 1};
  const std::int64_t rows = cnn::element_count(context.shape(0)) / depth;
  cnn::Node conv{"IntegerConv", node.name, {}, {""}, is_conv ? node.attributes : Attributes()};
  conv.inputs = {
      is_conv ? node.inputs[0] : builder.reshape(node.inputs[0], {rows, depth, 1, 1}),
      builder.add_weight(node.name + "/weights",
                         {cnn::DType::i8, filter, Blob::of(std::move(operands->weights))}),
      builder.add_weight(node.name + "/biases", cnn::Tensor::floats({channels}, operands->biases)),
      builder.add_weight(node.name + "/multipliers",
                         cnn::Tensor::floats({channels}, operands->multipliers))};
  conv.attributes["scale"] = input.scale;
  conv.attributes["zero_point"] = std::int64_t{input.zero_point};
  conv.attributes["output_scale"] = output.scale;
  conv.attributes["output_zero_point"] = std::int64_t{output.zero_point};
  const std::string y = builder.add(std::move(conv))[0];
  cnn::Shape shape = context.shape(0);
  shape.back() = channels;
  return is_conv ? y : builder.reshape(y, shape);
}

std::optional<std::string> add_exact_product(GraphBuilder& builder, const cnn::Node& mat_mul,
                                             const Quantiser& left, const Quantiser& right) {
  constexpr std::int64_t kExactDepth = kLargestExactSum / (kLargestStep * kLargestStep);
  constexpr std::int64_t kMaxParts = 16;
  const cnn::NodeContext context = context_for(builder, mat_mul);
  if (context.shape(0).size() < 2 || context.shape(1).size() < 2) return std::nullopt;
  const std::int64_t depth = context.shape(0).back();
  if (depth == 0 || depth > kMaxParts * kExactDepth) return std::nullopt;
  const std::string a = add_steps(builder, mat_mul.inputs[0], left);
  const std::string b = add_steps(builder, mat_mul.inputs[1], right);
  std::string sum;
  for (std::int64_t begin = 0; begin < depth; begin += kExactDepth) {
    const auto part = [&](const std::string& x, std::int64_t axis) {
      if (depth <= kExactDepth) return x;
      return builder.add("Slice", {x, builder.list({begin}), builder.list({begin + kExactDepth}),
                                   builder.list({axis})});
    };
    const std::string product = builder.add("MatMul", {part(a, -1), part(b, -2)});
    sum = sum.empty() ? product : builder.add("Add", {sum, product});
  }
  return builder.add("Mul", {sum, builder.scalar(left.scale * right.scale)});
}

std::optional<std::string> add_exact_mean(GraphBuilder& builder, const cnn::Node& mean,
                                          const Quantiser& input) {
  cnn::NodeContext context = context_for(builder, mean);
  const cnn::Operator& op = *cnn::find_operator(mean.op);
  const auto outputs = op.infer(context);
  if (!outputs) return std::nullopt;
  context.outputs = *outputs;
  cnn::ReduceKernel axes{.begin = 2, .end = context.shape(0).size()};
  if (mean.op == "ReduceMean") {
    const cnn::Kernel kernel = op.kernel(context);
    if (!std::holds_alternative<cnn::ReduceKernel>(kernel)) return std::nullopt;
    axes = std::get<cnn::ReduceKernel>(kernel);
  }
  const std::int64_t count = cnn::ops::extent_product(context.shape(0), axes.begin, axes.end);
  if (count > kLargestExactSum / kLargestStep) return std::nullopt;
  const std::string sum = add_reduction(
      builder, "ReduceSum", add_steps(builder, mean.inputs[0], input), axes.begin, axes.end);
  const std::string factor = builder.scalar(input.scale / static_cast<float>(count));
  return builder.reshape(builder.add("Mul", {sum, factor}), context.outputs[0].shape);
}

// The powers come from a table of whole numbers, indexed by the distance from the largest input.
std::optional<std::string> add_exact_softmax(GraphBuilder& builder, const cnn::Node& softmax,
                                             const Quantiser& input) {
  constexpr std::int64_t kMaxLength = 1024;  // It leaves the powers 14 bits.
  const cnn::NodeContext context = context_for(builder, softmax);
  const bool flattens = builder.opset() < 13;
  const auto begin = cnn::ops::axis_of(context, flattens ? 1 : -1);
  if (!begin) return std::nullopt;
  const std::size_t end = flattens ? context.shape(0).size() : *begin + 1;
  const std::int64_t length = cnn::ops::extent_product(context.shape(0), *begin, end);
  if (length == 0 || length > kMaxLength) return std::nullopt;
  const Quantiser distance{input.scale, Quantiser::kHighest};
  const std::int64_t largest_power = kLargestExactSum / length;
  std::vector<float> table = distance.values();
  for (float& entry : table) {
    entry =
        static_cast<float>(std::rint(std::exp(double{entry}) * static_cast<double>(largest_power)));
  }
  const std::string& x = softmax.inputs[0];
  const std::string largest = add_reduction(builder, "ReduceMax", x, *begin, end);
  const std::string powers =
      add_quantise(builder, builder.add("Sub", {x, largest}), distance, table);
  return builder.add("Div", {powers, add_reduction(builder, "ReduceSum", powers, *begin, end)});
}

}  // namespace hyps::onnx

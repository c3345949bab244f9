#include "common/model/onnx/quantised_operators.hpp"

#include <algorithm>

#include "common/model/onnx/tensor_proto.hpp"

namespace hyps::onnx {

namespace {

using ::onnx::TensorProto;

std::string optional_input(const cnn::Node& node, std::size_t index) {
  return index < node.inputs.size() ? node.inputs[index] : "";
}

// The axis along which operand 0 or 1 of a product may have per-channel parameters.
std::int64_t channel_axis(const cnn::NodeContext& context, const std::string& op,
                          std::size_t operand) {
  if (op == "Conv") return operand == 0 ? 1 : 0;
  return operand == 0 || context.integer("transB", 0) != 0 ? -2 : -1;
}

// Whether the operator's result is in the same quantised units as its input.
bool keeps_levels(const std::string& op) {
  static const std::set<std::string> kOperators{
      "Clip",    "Concat",  "DepthToSpace", "Expand",    "Flatten",      "Gather",
      "Max",     "MaxPool", "Min",          "Pad",       "ReduceMax",    "ReduceMin",
      "Relu",    "Reshape", "Resize",       "Slice",     "SpaceToDepth", "Split",
      "Squeeze", "Tile",    "Transpose",    "Unsqueeze", "Where"};
  return kOperators.contains(op);
}

}  // namespace

QuantisedOperators::Layout QuantisedOperators::layout_of(const cnn::Node& node) {
  if (node.op == "QGemm") return {"Gemm", {0, 3}, 7, 6};
  const std::string op = node.op.substr(std::string_view("QLinear").size());
  if (op == "Conv") return {op, {0, 3}, 6, 8};
  if (op == "Add" || op == "Mul" || op == "MatMul") return {op, {0, 3}, 6};
  if (op != "Concat") return {op, {0}, 3};
  Layout layout{op, {2}, 0};
  for (std::size_t i = 5; i < node.inputs.size(); i += 3) layout.operands.push_back(i);
  return layout;
}

Result<Names> QuantisedOperators::lower(const cnn::Node& node) {
  if (node.op == "DynamicQuantizeLinear") {
    HYPS_CHECK(cnn::check_form(node, {.outputs = 3}));
    Names outputs = tensors_.quantise_dynamically(tensors_.to_float(node.inputs[0]));
    dynamic_scales_.insert(outputs[1]);
    return outputs;
  }
  if (node.op.ends_with("Linear")) return lower_conversion(node);
  return node.op.ends_with("Integer") ? lower_integer_product(node) : lower_qoperator(node);
}

Result<Names> QuantisedOperators::lower_conversion(const cnn::Node& node) {
  using enum cnn::AttributeKind;
  const cnn::Form form{.inputs = {2, 3},
                       .attributes = {{"axis", integer},
                                      {"block_size", integer},
                                      {"output_dtype", integer},
                                      {"precision", integer},
                                      {"saturate", integer}}};
  HYPS_TRY(const auto context, builder_.check(node, form));
  if (context.integer("block_size", 0) != 0) {
    return context.unsupported(
        "blocked quantisation is not supported; quantise the model per tensor or per channel");
  }
  const Quantisation::Parameters parameters{node.inputs[1], optional_input(node, 2),
                                            context.integer("axis", 1)};
  if (node.op == "DequantizeLinear")
    return Names{tensors_.dequantise(node.inputs[0], parameters, node.outputs[0])};
  const auto type = static_cast<int>(context.integer("output_dtype", 0));
  return Names{
      tensors_.quantise(node.inputs[0], parameters, type == 0 ? int{TensorProto::UINT8} : type)};
}

// Multiplies real activations and divides by their scale afterwards, so that the scale can cancel.
Result<Names> QuantisedOperators::lower_integer_product(const cnn::Node& node) {
  const std::string op = node.op == "ConvInteger" ? "Conv" : "MatMul";
  const cnn::Form form{.inputs = {2, 4},
                       .attributes = cnn::find_operator(op)->forms.back().attributes};
  HYPS_TRY(const auto context, builder_.check(node, form));
  Names operands;
  Names divisors;
  const bool keeps_weights = can_keep_weights(node);
  for (std::size_t i = 0; i < (keeps_weights ? 1U : 2U); ++i) {
    const std::string scale = tensors_.scale_of(node.inputs[i]);
    if (!scale.empty()) divisors.push_back(scale);
    operands.push_back(tensors_.dequantise(
        node.inputs[i], {scale.empty() ? builder_.scalar(1) : scale, optional_input(node, i + 2),
                         channel_axis(context, op, i)}));
  }
  std::string y = keeps_weights
                      ? add_int8_product(node, operands[0])
                      : builder_.add({op, node.name, operands, node.outputs, node.attributes})[0];
  for (const std::string& divisor : divisors) y = builder_.add("Div", {y, divisor});
  return Names{tensors_.mark(y, TensorProto::INT32)};
}

bool QuantisedOperators::can_keep_weights(const cnn::Node& node) const {
  const cnn::Tensor* weights = builder_.constant(node.inputs[1]);
  if (int8_ != Int8Weights::kept || node.op != "MatMulInteger" || weights == nullptr ||
      weights->type != cnn::DType::u8 || weights->shape.size() != 2 ||
      !dynamic_scales_.contains(tensors_.scale_of(node.inputs[0]))) {
    return false;
  }
  const std::string zero_point = optional_input(node, 3);
  const cnn::Shape shape = builder_.value(zero_point).shape;
  return zero_point.empty() ||
         (builder_.constant(zero_point) != nullptr &&
          (shape.empty() || shape == cnn::Shape{1} || shape == cnn::Shape{weights->shape[1]}));
}

// x * (w - zero point) = x * w - sum(x) * zero point. Unsigned weights are first moved down by 128.
std::string QuantisedOperators::add_int8_product(const cnn::Node& node, const std::string& x) {
  cnn::Tensor weights = *builder_.constant(node.inputs[1]);
  const std::string given = optional_input(node, 3);
  std::string zero_point = given.empty() ? builder_.scalar(0) : tensors_.to_float(given);
  if (tensors_.type_of(node.inputs[1]) == TensorProto::UINT8) {
    if (!builder_.reserve(std::ssize(weights.data))) {
      builder_.fail(
          {ErrorKind::unsupported,
           "the weights exceed the memory budget; export the model without quantisation"});
      return x;
    }
    std::vector<std::byte> moved(weights.data.bytes().begin(), weights.data.bytes().end());
    for (std::byte& number : moved) number ^= std::byte{0x80};
    weights.data = Blob::of(std::move(moved));
    zero_point = builder_.add("Add", {zero_point, builder_.scalar(INT8_MIN)});
  }
  weights.type = cnn::DType::i8;
  const std::string matrix = builder_.add_weight(node.inputs[1], std::move(weights));
  std::string y = builder_.add({"Int8MatMul", node.name, {x, matrix}, node.outputs, {}})[0];
  const cnn::Tensor* zeros = builder_.constant(zero_point);
  if (zeros != nullptr && std::ranges::all_of(zeros->f32(), [](float z) { return z == 0; }))
    return y;
  const std::string sums = builder_.opset() < 13
                               ? builder_.add("ReduceSum", {x}, {{"axes", cnn::Shape{-1}}})
                               : builder_.add("ReduceSum", {x, builder_.list({-1})});
  return builder_.add("Sub", {y, builder_.add("Mul", {sums, zero_point})});
}

// Rewrites (product / scale) * (scale * weight scale). The scale depends on the whole activation,
// so without it the layer can be tiled.
void QuantisedOperators::cancel_dynamic_scale(cnn::Node& node) const {
  if (node.op != "Mul" || node.inputs.size() != 2) return;
  const Names cast = builder_.operands_of(node.inputs[0], "Identity");
  const Names quotient = cast.empty() ? cast : builder_.operands_of(cast[0], "Div");
  if (quotient.empty() || !dynamic_scales_.contains(quotient[1])) return;
  Names factors = builder_.operands_of(node.inputs[1], "Mul");
  if (std::erase(factors, quotient[1]) == 1) node.inputs = {quotient[0], factors[0]};
}

// QLinearSoftmax names the opset whose Softmax it means.
std::string QuantisedOperators::softmax(const cnn::NodeContext& context, const std::string& x) {
  if ((context.integer("opset", context.opset) < 13) != (context.opset < 13)) {
    builder_.fail(
        {ErrorKind::unsupported, "its opset differs from the model's; quantise the model again"});
  }
  return builder_.add("Softmax", {x},
                      {{"axis", context.integer("axis", context.opset < 13 ? 1 : -1)}});
}

Result<Names> QuantisedOperators::lower_qoperator(const cnn::Node& node) {
  const Layout layout = layout_of(node);
  cnn::Form form = cnn::find_operator(layout.op)->forms.back();
  form.inputs = {1,
                 std::max({layout.operands.back() + 3, layout.output_scale + 2, layout.bias + 1})};
  form.attributes.push_back({"channels_last", cnn::AttributeKind::integer});
  form.attributes.push_back({"opset", cnn::AttributeKind::integer});
  HYPS_TRY(const auto context, builder_.check(node, form));
  if (context.integer("channels_last", 0) != 0) {
    return context.unsupported(
        "channels_last is not supported; use the file that ONNX Runtime has not optimised");
  }
  const auto input = [&](std::size_t index) { return optional_input(node, index); };
  cnn::Node plain{layout.op, node.name, {}, node.outputs, node.attributes};
  plain.attributes.erase("channels_last");
  for (const std::size_t at : layout.operands) {
    const std::int64_t axis = channel_axis(context, layout.op, plain.inputs.size());
    plain.inputs.push_back(tensors_.dequantise(input(at), {input(at + 1), input(at + 2), axis}));
  }
  if (layout.bias != 0 && context.has_input(layout.bias)) {
    const std::string scale = builder_.add("Mul", {input(1), input(4)});
    plain.inputs.push_back(builder_.add("Mul", {tensors_.to_float(input(layout.bias)), scale}));
    if (layout.op == "Gemm") plain.attributes["beta"] = context.real("alpha", 1);
  }
  const std::string y =
      layout.op == "Softmax" ? softmax(context, plain.inputs[0]) : builder_.add(plain)[0];
  if (layout.op == "Gemm" && !context.has_input(layout.output_scale)) return Names{y};
  return Names{tensors_.quantise(y, {input(layout.output_scale), input(layout.output_scale + 1)},
                                 tensors_.type_of(input(layout.operands[0])))};
}

Result<Names> QuantisedOperators::lower_cast(const cnn::Node& node) {
  HYPS_TRY(const auto context, builder_.check(node, cnn::find_operator("Cast")->forms.back()));
  const auto to = static_cast<int>(context.integer("to", 0));
  if (to == tensors_.type_of(node.inputs[0])) return node.inputs;
  const std::string y = builder_.add("Identity", {tensors_.to_float(node.inputs[0])});
  if (to == TensorProto::INT32) return Names{tensors_.mark(y, to)};
  if (const auto type = dtype_of(to); type && *type == cnn::DType::f32) return Names{y};
  return context.unsupported("a quantised tensor can only be cast to float or int32");
}

Result<Names> QuantisedOperators::add(cnn::Node node) {
  const auto marked =
      std::ranges::find_if(node.inputs, [&](const auto& name) { return tensors_.is_marked(name); });
  if (marked == node.inputs.end()) {
    cancel_dynamic_scale(node);
    return builder_.add(std::move(node));
  }
  if (node.op == "Cast") return lower_cast(node);
  const int type = tensors_.type_of(*marked);
  const bool adds_bias = node.op == "Add" && type == TensorProto::INT32;
  const bool gives_levels = adds_bias || keeps_levels(node.op);
  if (!gives_levels && !node.op.starts_with("Arg") &&
      !cnn::find_operator(node.op)->reads_shapes_only) {
    return cnn::error_in(
        node, ErrorKind::unsupported,
        "'" + *marked + "' is a quantised or int8 tensor; dequantise it before this node");
  }
  for (std::string& input : node.inputs) {
    if (tensors_.type_of(input) == type) input = tensors_.to_float(input);
  }
  Names outputs = builder_.add(std::move(node));
  for (const std::string& output : outputs) {
    if (gives_levels) tensors_.mark(output, type);
  }
  return outputs;
}

}  // namespace hyps::onnx

#include "common/model/onnx/quantisation.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>

#include "common/model/onnx/quantised_weights.hpp"
#include "common/model/onnx/tensor_proto.hpp"

namespace hyps::onnx {

using ::onnx::TensorProto;

std::string Quantisation::mark(const std::string& name, int onnx_type) {
  types_[name] = onnx_type;
  return name;
}

int Quantisation::type_of(const std::string& name) const {
  return is_marked(name) ? types_.at(name) : onnx_type_of(builder_.value(name).type);
}

std::string Quantisation::scale_of(const std::string& levels) const {
  return sources_.contains(levels) ? sources_.at(levels).parameters.scale : "";
}

bool Quantisation::equal(const std::string& a, const std::string& b) const {
  const cnn::Tensor* x = builder_.constant(a);
  const cnn::Tensor* y = builder_.constant(b);
  return a == b || (x != nullptr && y != nullptr && x->data == y->data);
}

std::string Quantisation::to_float(const std::string& name) {
  if (builder_.constant(name) != nullptr && builder_.value(name).type == cnn::DType::u8) {
    return dequantise(name, {builder_.scalar(1), ""}, name);
  }
  return builder_.cast(name, cnn::DType::f32);
}

std::string Quantisation::clip(const std::string& x, float low, float high) {
  if (builder_.opset() < 11) return builder_.add("Clip", {x}, {{"min", low}, {"max", high}});
  return builder_.add("Clip", {x, builder_.scalar(low), builder_.scalar(high)});
}

std::optional<cnn::Quantiser> Quantisation::quantiser_of(const Parameters& parameters,
                                                         int type) const {
  const cnn::Tensor* scale = builder_.constant(parameters.scale);
  const cnn::Tensor* zero_point = builder_.constant(parameters.zero_point);
  if ((type != TensorProto::INT8 && type != TensorProto::UINT8) || scale == nullptr ||
      zero_point == nullptr || !scale->shape.empty() || !zero_point->shape.empty()) {
    return std::nullopt;
  }
  const float step = scale->f32()[0];
  const float zero = zero_point->f32()[0] + (type == TensorProto::UINT8 ? float{INT8_MIN} : 0);
  const bool is_valid = step > 0 && std::isfinite(step * cnn::Quantiser::kLevels) &&
                        zero >= INT8_MIN && zero <= INT8_MAX;
  return is_valid ? std::optional(cnn::Quantiser{step, static_cast<int>(zero)}) : std::nullopt;
}

std::string Quantisation::clamp(const std::string& real, const cnn::Quantiser& quantiser) {
  std::string clamped = clip(real, quantiser.value_of(INT8_MIN), quantiser.value_of(INT8_MAX));
  clamped_[clamped] = quantiser;
  return clamped;
}

// Returns the parameters as float32 scalars, or with the rank of `x` if they are per channel.
Quantisation::Parameters Quantisation::broadcastable(const std::string& x,
                                                     const Parameters& parameters) {
  const cnn::Shape shape = builder_.value(x).shape;
  const auto axis =
      static_cast<std::size_t>(parameters.axis + (parameters.axis < 0 ? std::ssize(shape) : 0));
  const auto reshape = [&](const std::string& name) {
    const cnn::Shape own = builder_.value(name).shape;
    if (cnn::element_count(own) == 1) return builder_.reshape(to_float(name), {});
    if (axis >= shape.size() || own != cnn::Shape{shape[axis]}) {
      builder_.fail(
          {ErrorKind::unsupported,
           fmt::format("'{}' ({}) does not match axis {} of '{}' ({}); quantise the model per "
                       "tensor or per channel",
                       name, cnn::to_string(own), parameters.axis, x, cnn::to_string(shape))});
      return name;
    }
    cnn::Shape along(shape.size(), 1);
    along[axis] = shape[axis];
    return builder_.reshape(to_float(name), along);
  };
  if (x.empty() || parameters.scale.empty()) {
    builder_.fail(invalid("a quantised tensor or its scale is missing"));
  }
  return {reshape(parameters.scale),
          parameters.zero_point.empty() ? builder_.scalar(0) : reshape(parameters.zero_point)};
}

std::string Quantisation::to_levels(const std::string& real, const Parameters& parameters,
                                    int type) {
  const std::string steps = builder_.add("Div", {real, parameters.scale});
  const std::string levels = builder_.add("Add", {steps, parameters.zero_point});
  sources_[levels] = {real, parameters};
  return mark(levels, type);
}

std::string Quantisation::quantise(const std::string& x, const Parameters& parameters,
                                   int default_type) {
  const int type = parameters.zero_point.empty() ? default_type : type_of(parameters.zero_point);
  if (type != TensorProto::INT8 && type != TensorProto::UINT8) {
    builder_.fail({ErrorKind::unsupported, "only quantisation to int8 or uint8 is supported"});
  }
  const Parameters with = broadcastable(x, parameters);
  if (!builder_.status()) return x;
  const cnn::Tensor* scale = builder_.constant(with.scale);
  const auto is_valid = [](float value) { return value > 0 && std::isfinite(value); };
  if (scale != nullptr && !std::ranges::all_of(scale->f32(), is_valid)) {
    builder_.fail(invalid(fmt::format(
        "scale '{}' must be positive and finite; calibrate the model again", parameters.scale)));
  }
  const float low = type == TensorProto::INT8 ? INT8_MIN : 0;
  const float high = low + UINT8_MAX;
  const std::string real = to_float(x);
  const bool is_weight = builder_.constant(real) != nullptr;
  if (const auto quantiser = quantiser_of(with, type); quantiser && !is_weight) {
    return to_levels(clamp(real, *quantiser), with, type);
  }
  std::string steps = builder_.add("Div", {real, with.scale});
  if (is_weight) steps = builder_.add("Round", {steps});
  return mark(clip(builder_.add("Add", {steps, with.zero_point}), low, high), type);
}

Names Quantisation::quantise_dynamically(const std::string& x) {
  const std::string zero = builder_.scalar(0);
  const Attributes to_scalar{{"keepdims", std::int64_t{0}}};
  const std::string low = builder_.add("Min", {builder_.add("ReduceMin", {x}, to_scalar), zero});
  const std::string high = builder_.add("Max", {builder_.add("ReduceMax", {x}, to_scalar), zero});
  const std::string step =
      builder_.add("Div", {builder_.add("Sub", {high, low}), builder_.scalar(UINT8_MAX)});
  const std::string scale =
      builder_.add("Where", {builder_.add("Greater", {step, zero}), step, builder_.scalar(1)});
  const std::string zero_point =
      builder_.add("Round", {builder_.add("Div", {builder_.add("Neg", {low}), scale})});
  return {to_levels(x, {scale, zero_point}, TensorProto::UINT8), scale,
          mark(zero_point, TensorProto::UINT8)};
}

std::string Quantisation::dequantise(const std::string& levels, const Parameters& parameters,
                                     const std::string& name) {
  if (type_of(levels) == TensorProto::FLOAT) {
    builder_.fail(invalid(fmt::format("'{}' must be an integer tensor", levels)));
  }
  const Parameters with = broadcastable(levels, parameters);
  if (!builder_.status()) return levels;
  if (const auto found = sources_.find(levels); found != sources_.end()) {
    const auto& [real, before] = found->second;
    if (equal(before.scale, with.scale) && equal(before.zero_point, with.zero_point)) return real;
  }
  const cnn::Tensor* weight = builder_.constant(levels);
  const cnn::Tensor* scale = builder_.constant(with.scale);
  const cnn::Tensor* zero_point = builder_.constant(with.zero_point);
  if (weight == nullptr || scale == nullptr || zero_point == nullptr) {
    const std::string real =
        builder_.add("Mul", {builder_.add("Sub", {to_float(levels), with.zero_point}), with.scale});
    const auto quantiser = quantiser_of(with, type_of(levels));
    return quantiser ? clamp(real, *quantiser) : real;
  }
  if (!builder_.reserve(cnn::Value{name, cnn::DType::f32, weight->shape}.bytes())) {
    builder_.fail({ErrorKind::unsupported,
                   "the dequantised weights exceed the memory budget; export the model without "
                   "quantisation"});
    return levels;
  }
  std::string result = builder_.add_weight(
      name, dequantise_weight(*weight, type_of(levels) == TensorProto::INT8, *scale, *zero_point));
  // Parameters and int32 biases are saved as float32, and opsets below 10 have no DequantizeLinear.
  if (weight->shape.size() < 2 || builder_.opset() < 10) return result;
  // Zero points may be per channel while the scale is not.
  cnn::Shape shape = scale->shape.empty() ? zero_point->shape : scale->shape;
  shape.resize(weight->shape.size(), 1);
  std::vector<float> scales(scale->f32().begin(), scale->f32().end());
  if (scale->shape.empty()) scales.resize(zero_point->f32().size(), scale->f32()[0]);
  builder_.set_scales(result, cnn::Tensor::floats(shape, std::move(scales)));
  return result;
}

}  // namespace hyps::onnx

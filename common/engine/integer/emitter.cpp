#include "common/engine/integer/emitter.hpp"

#include <algorithm>

#include "common/engine/executor/maps.hpp"
#include "common/engine/xnnpack/kernels.hpp"

namespace hyps::engine {
namespace {

// XNNPACK holds a copy of streamed weights while it runs, so large layers are divided.
constexpr std::int64_t kMaxStepBytes = std::int64_t{2} << 20U;

// Reorders these output channels to [output][window position][input].
BufferId pack_int8(Builder& builder, const cnn::Tensor& weights, const cnn::Range& outputs) {
  const std::int64_t inputs = weights.shape[1];
  const std::int64_t taps = weights.shape[2] * weights.shape[3];
  return builder.constant(static_cast<std::size_t>(outputs.size() * inputs * taps),
                          [&](std::byte* to) {
                            for (std::int64_t m = outputs.begin; m < outputs.end; ++m) {
                              const std::byte* filter = weights.data.data() + m * inputs * taps;
                              for (std::int64_t tap = 0; tap < taps; ++tap) {
                                for (std::int64_t c = 0; c < inputs; ++c)
                                  *to++ = filter[c * taps + tap];
                              }
                            }
                          });
}

PixelMap place_of(const Levels& levels) {
  return {levels.buffer, static_cast<std::size_t>(levels.offset),
          levels.pixels, levels.channels,
          levels.stride, 1};
}

}  // namespace

bool IntegerEmitter::emit(const Operation& op) {
  if (const auto* conv = std::get_if<cnn::IntegerConvKernel>(&op.kernel)) {
    convolve(op, *conv);
    return true;
  }
  if (const auto* kernel = std::get_if<cnn::QuantiseKernel>(&op.kernel))
    return quantise(op, *kernel);
  if (const auto* concat = std::get_if<cnn::ConcatKernel>(&op.kernel)) {
    return concat->axis == 1 && concatenate(op);
  }
  return std::holds_alternative<cnn::StridedKernel>(op.kernel) && select_channels(op);
}

void IntegerEmitter::convolve(const Operation& op, const cnn::IntegerConvKernel& kernel) {
  const auto& constants = builder_.graph().weights;
  const cnn::Tensor& weights = constants.at(op.inputs[1]);
  const Levels x = to_levels(op.inputs[0], kernel.input);
  const Levels y = new_levels(builder_, builder_.shape(op.outputs[0]), kernel.output.values());
  ConvolutionForm form = convolution_form(kernel.conv, builder_.shape(op.inputs[0]), weights.shape);
  form.x_stride = x.stride;
  form.y_stride = y.stride;
  const std::int64_t filter_bytes = cnn::element_count(weights.shape) / y.channels;
  const std::int64_t most = form.groups > 1 ? y.channels : kMaxStepBytes / filter_bytes / 16 * 16;
  for (std::int64_t begin = 0; begin < y.channels; begin += most) {
    const cnn::Range outputs{begin, std::min(begin + most, y.channels)};
    form.outputs = outputs.size() / form.groups;
    Requantisation with{kernel.input.zero_point, kernel.output.zero_point, {}, {}};
    for (auto m = static_cast<std::size_t>(begin); std::cmp_less(m, outputs.end); ++m) {
      with.biases.push_back(static_cast<std::int32_t>(constants.at(op.inputs[2]).f32()[m]));
      with.multipliers.push_back(constants.at(op.inputs[3]).f32()[m]);
    }
    add_integer_convolution(builder_, form, place_of(x), place_of(y.part(begin, outputs.size())),
                            pack_int8(builder_, weights, outputs), std::move(with));
  }
  define(op.outputs[0], {y});
}

bool IntegerEmitter::quantise(const Operation& op, const cnn::QuantiseKernel& kernel) {
  const std::string& x = op.inputs[0];
  const cnn::Shape& shape = builder_.shape(x);
  if (cnn::element_count(shape) == 0) return false;
  if (builder_.value(x).type == cnn::DType::u8) {
    const Levels levels = new_levels(builder_, shape, kernel.values);
    add_unpacking(builder_, levels, builder_.bytes_of(x), shape[0]);
    define(op.outputs[0], {levels});
    return true;
  }
  if (builder_.value(op.outputs[0]).type == cnn::DType::u8) {
    const Levels levels = to_levels(x, kernel.input);
    add_packing(builder_, builder_.define_bytes(op.outputs[0]), levels, shape[0]);
    return true;
  }
  if (!maps_.contains(x)) {
    // A channels-last result is probably on its way to a convolution.
    if (!builder_.is_floats(x) || builder_.shape(x).size() != 4) return false;
    if (!pixels_of(builder_.place(x).desc)) return false;
  }
  Parts parts = maps_.contains(x) ? maps_.at(x) : Parts{to_levels(x, kernel.input)};
  for (Levels& part : parts) {
    for (float& value : part.values) {
      value = kernel.values[static_cast<std::size_t>(kernel.input.level_of(value) -
                                                     cnn::Quantiser::kLowest)];
    }
  }
  define(op.outputs[0], std::move(parts));
  return true;
}

bool IntegerEmitter::concatenate(const Operation& op) {
  Parts parts;
  for (const std::string& input : op.inputs) {
    if (!maps_.contains(input)) return false;
    std::ranges::copy(maps_.at(input), std::back_inserter(parts));
  }
  define(op.outputs[0], std::move(parts));
  return true;
}

bool IntegerEmitter::select_channels(const Operation& op) {
  const auto selections = channel_parts(builder_.graph(), op);
  const auto has_elements = [&](const std::string& output) { return builder_.is_floats(output); };
  if (!maps_.contains(op.inputs[0]) || selections.size() != op.outputs.size() ||
      !std::ranges::all_of(op.outputs, has_elements)) {
    return false;
  }
  for (const auto& [output, selection] : selections) {
    Parts parts;
    std::int64_t begin = selection.begin;  // relative to the next part
    for (const Levels& part : maps_.at(op.inputs[0])) {
      const std::int64_t first = std::max<std::int64_t>(begin, 0);
      const std::int64_t end = std::min(begin + builder_.shape(output)[1], part.channels);
      if (first < end) parts.push_back(part.part(first, end - first));
      begin -= part.channels;
    }
    define(output, std::move(parts));
  }
  return true;
}

void IntegerEmitter::define(const std::string& value, Parts parts) {
  maps_[value] = std::move(parts);
  builder_.defer(value, [this, value] { return to_floats(value); });
}

Place IntegerEmitter::to_floats(const std::string& value) {
  cnn::Shape shape = builder_.shape(value);
  const Desc layout = channels_last(shape);
  Place floats{builder_.scratch(layout.get_size()), layout};
  std::int64_t begin = 0;
  for (const Levels& part : maps_.at(value)) {
    shape[1] = part.channels;
    add_dequantising(builder_, channels_of(floats, begin, shape), part);
    begin += part.channels;
  }
  return floats;
}

Levels IntegerEmitter::to_levels(const std::string& value, const cnn::Quantiser& quantiser) {
  const auto known = maps_.find(value);
  if (known != maps_.end() && known->second.size() == 1 &&
      known->second[0].values == quantiser.values()) {
    return known->second[0];
  }
  Levels levels = new_levels(builder_, builder_.shape(value), quantiser.values());
  if (known == maps_.end()) {
    add_quantising(builder_, levels, place_last(builder_, value), quantiser);
    return levels;
  }
  bool is_lossless = true;
  std::int64_t begin = 0;
  for (const Levels& part : known->second) {
    add_requantising(builder_, levels.part(begin, part.channels), part, quantiser);
    begin += part.channels;
    for (const float entry : part.values) {
      is_lossless = is_lossless && quantiser.value_of(quantiser.level_of(entry)) == entry;
    }
  }
  if (is_lossless) known->second = {levels};  // Further readers need no lookup.
  return levels;
}

}  // namespace hyps::engine

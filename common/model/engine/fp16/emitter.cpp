#include "common/model/engine/fp16/emitter.hpp"

#include "common/model/engine/executor/maps.hpp"
#include "common/model/engine/fp16/selection.hpp"
#include "common/model/engine/native/kernels.hpp"
#include "common/model/engine/onednn/narrow.hpp"
#include "common/model/engine/xnnpack/kernels.hpp"

namespace hyps::engine {

Fp16Emitter::Fp16Emitter(Builder& builder, const Program& program)
    : builder_(builder),
      selected_(fp16_maps(builder.graph(), program)),
      joins_(builder.take_joins_into(selected_)) {}

bool Fp16Emitter::emit(const Group& group) {
  const Operation& op = group.head;
  const std::string& output = group.outputs().front();
  if (!selected_.contains(output)) {
    if (!is_fp16_convolution(builder_.graph(), group)) return false;
    if (!maps_.contains(op.inputs[0]) &&
        suits_narrow(builder_, group, std::get<cnn::ConvKernel>(op.kernel)))
      return false;
    convolve_into_fp32(group);
    return true;
  }
  if (const auto* conv = std::get_if<cnn::ConvKernel>(&op.kernel)) {
    convolve(group, *conv);
  } else if (const auto* unary = std::get_if<cnn::UnaryKernel>(&op.kernel)) {
    add_pixel_op(builder_, activation(*unary, define(output), maps_.at(op.inputs[0])));
  } else if (const auto* binary = std::get_if<cnn::BinaryKernel>(&op.kernel)) {
    const PixelMap a = operand(op.inputs[0]);
    const PixelMap b = operand(op.inputs[1]);
    add_pixel_op(builder_, arithmetic(*binary, define(output), a, b));
  } else if (const auto* resize = std::get_if<cnn::ResizeKernel>(&op.kernel)) {
    add_pixel_op(builder_, nearest(define(output), maps_.at(op.inputs[0]),
                                   builder_.shape(op.inputs[0]), *resize));
  } else if (std::holds_alternative<cnn::ConcatKernel>(op.kernel)) {
    concatenate(op);
  } else {
    for (const auto& [part, join] : channel_parts(builder_.graph(), op)) {
      maps_[part] = maps_.at(join.whole).part(join.begin, builder_.shape(part)[1]);
    }
  }
  for (const std::string& value : group.outputs()) {
    builder_.defer(value, [this, value] {
      Place floats = define_last(builder_, value);
      add_pixel_op(builder_, copying(pixel_map(floats), maps_.at(value)));
      return floats;
    });
  }
  return true;
}

void Fp16Emitter::convolve(const Group& group, const cnn::ConvKernel& kernel) {
  const std::string& input = group.head.inputs[0];
  const MapOf residual = [this](const std::string& value) { return operand(value); };
  if (maps_.contains(input) || !suits_narrow(builder_, group, kernel)) {
    const PixelMap x = fp16_of(input);
    add_convolution(builder_, group, x, define(group.outputs().front()), residual);
    return;
  }
  const PixelMap y = define(group.outputs().front());
  for (PixelOp& op : epilogue_of(add_narrow(builder_, group, kernel, y), y, residual)) {
    add_pixel_op(builder_, std::move(op));
  }
}

// Only the sums are fp16. Each patch of them is converted before its post-ops.
void Fp16Emitter::convolve_into_fp32(const Group& group) {
  const std::string& output = group.outputs().front();
  const PixelMap x = fp16_of(group.head.inputs[0]);
  const PixelMap sums = new_pixel_map(builder_, builder_.shape(output), sizeof(Half));
  const PixelMap y = pixel_map(define_last(builder_, output));
  auto epilogue =
      epilogue_of(group.post, y, [this](const std::string& value) { return operand(value); });
  epilogue.insert(epilogue.begin(), copying(y, sums));
  add_convolution(builder_, group, x, sums, limits_of({}), std::move(epilogue));
}

void Fp16Emitter::concatenate(const Operation& op) {
  const PixelMap whole = define(op.outputs[0]);
  std::int64_t begin = 0;
  for (const std::string& input : op.inputs) {
    const PixelMap part =
        maps_.contains(input) ? maps_.at(input) : pixel_map(place_last(builder_, input));
    const PixelMap slot = whole.part(begin, part.channels);
    if (part != slot) add_pixel_op(builder_, copying(slot, part));
    begin += part.channels;
  }
}

PixelMap Fp16Emitter::define(const std::string& value) {
  if (const auto known = maps_.find(value); known != maps_.end()) return known->second;
  const cnn::Shape& shape = builder_.shape(value);
  const auto join = joins_.find(value);
  const PixelMap map = join == joins_.end()
                           ? new_pixel_map(builder_, shape, sizeof(Half))
                           : define(join->second.whole).part(join->second.begin, shape[1]);
  return maps_[value] = map;
}

PixelMap Fp16Emitter::fp16_of(const std::string& value) {
  if (maps_.contains(value)) return maps_.at(value);
  const PixelMap floats = pixel_map(place_last(builder_, value));
  add_pixel_op(builder_, copying(define(value), floats));
  return maps_.at(value);
}

PixelMap Fp16Emitter::operand(const std::string& value) {
  PixelMap map =
      selected_.contains(value) ? maps_.at(value) : pixel_map(place_last(builder_, value));
  if (map.pixels == 1) map.stride = 0;
  return map;
}

}  // namespace hyps::engine

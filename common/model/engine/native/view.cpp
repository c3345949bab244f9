// The same bytes under another shape. They must be row-major for that, unless only the pixels of a
// channels-last map are rearranged.
#include "common/model/engine/executor/maps.hpp"
#include "common/model/engine/native/kernels.hpp"

namespace hyps::engine {

bool emit_native(Builder& builder, const Group& group, const cnn::ViewKernel& /*kernel*/) {
  const auto& input = group.head.inputs[0];
  const auto& output = group.outputs().front();
  const auto& shape = builder.shape(output);
  if (const auto x = builder.place(input);
      keeps_channels(builder.shape(input), shape) && pixels_of(x.desc) && !is_plain(x.desc)) {
    builder.define_at(output, channels_of(x, 0, shape));
    return true;
  }
  const auto x = builder.place_plain(input);
  builder.define_at(output, {x.buffer, plain_desc(shape), x.offset});
  return true;
}

}  // namespace hyps::engine

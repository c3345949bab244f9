// The same bytes under another shape; they must be row-major for that.
#include "common/engine/native/kernels.hpp"

namespace hyps::engine {

bool emit_native(Builder& builder, const Group& group, const cnn::ViewKernel& /*kernel*/) {
  const auto& output = group.outputs().front();
  const auto x = builder.place_plain(group.head.inputs[0]);
  builder.define_at(output, {x.buffer, plain_desc(builder.shape(output)), x.offset});
  return true;
}

}  // namespace hyps::engine

// Nearest-neighbour resizing of a channels-last map, in one pass.
#include "common/model/engine/executor/maps.hpp"
#include "common/model/engine/xnnpack/kernels.hpp"

namespace hyps::engine {

bool emit_last(Builder& builder, const Group& group, const cnn::ResizeKernel& kernel) {
  const std::string& input = group.head.inputs[0];
  const std::string& output = group.outputs().front();
  if (!is_nearest(kernel) || !builder.is_floats(output)) return false;
  const Place x = builder.place(input);
  if (!pixels_of(x.desc) || is_plain(x.desc)) return false;
  add_pixel_op(builder, nearest(pixel_map(define_last(builder, output)), pixel_map(x),
                                builder.shape(input), kernel));
  return true;
}

}  // namespace hyps::engine

// Transposed convolutions whose windows do not overlap, as in segmentation heads. Each input pixel
// gives one window of the result, so this is a 1x1 convolution followed by a copy.
#include "common/model/engine/executor/copy.hpp"
#include "common/model/engine/executor/maps.hpp"
#include "common/model/engine/xnnpack/kernels.hpp"

namespace hyps::engine {

bool emit_last(Builder& builder, const Group& group, const cnn::DeconvKernel& kernel) {
  const auto& inputs = group.head.inputs;
  const auto& weights = builder.graph().weights;
  const cnn::Window& window = kernel.window;
  const cnn::Shape zeros{0, 0};
  const bool has_bias = inputs.size() > 2 && !inputs[2].empty();
  if (kernel.groups != 1 || window.kernel != window.strides ||
      window.dilations != cnn::Shape{1, 1} || window.pads_begin != zeros ||
      window.pads_end != zeros || !weights.contains(inputs[1]) ||
      (has_bias && !weights.contains(inputs[2])) || !builder.is_floats(inputs[0])) {
    return false;
  }
  const cnn::Shape& shape = builder.shape(inputs[0]);
  const cnn::Shape& result = builder.shape(group.outputs().front());
  if (result[2] != shape[2] * window.kernel[0] || result[3] != shape[3] * window.kernel[1])
    return false;
  const std::int64_t channels = builder.shape(inputs[1])[1];
  const std::int64_t taps = window.kernel[0] * window.kernel[1];

  // ONNX stores [input][output][tap], and the convolution needs [tap][output][input].
  const BufferId packed =
      builder.packed(weights.at(inputs[1]), 0,
                     strided_desc({taps, channels, shape[1]}, {1, taps, taps * channels}),
                     plain_desc({taps, channels, shape[1]}));
  std::vector<float> bias;
  for (std::int64_t tap = 0; has_bias && tap < taps; ++tap) {
    const auto values = weights.at(inputs[2]).f32();
    bias.insert(bias.end(), values.begin(), values.end());
  }
  const Place x = readable_beyond(builder, inputs[0], place_last(builder, inputs[0]));
  const cnn::Shape extents{shape[0],         shape[2],         shape[3],
                           window.kernel[0], window.kernel[1], channels};
  const Desc layout = channels_last({shape[0], taps * channels, shape[2], shape[3]});
  const Place windows{builder.scratch(layout.get_size()), layout};
  add_pointwise(builder, x, windows, packed, bias);

  Addressing y = addressing_of(define_last(builder, group.outputs().front()));
  const cnn::Shape strides = y.strides;
  y.strides = {strides[0],
               window.kernel[0] * strides[2],
               window.kernel[1] * strides[3],
               strides[2],
               strides[3],
               1};
  add_copy(builder, extents, y, addressing_of({windows.buffer, plain_desc(extents)}));
  return true;
}

}  // namespace hyps::engine

// Operations on channels-last maps that can run on any patch of pixels and channels. A convolution
// runs them on each patch of its result while the patch is in the cache. They can also be steps.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "common/model/engine/executor/fp16_rows.hpp"
#include "common/model/engine/executor/loop_nest.hpp"

namespace hyps::engine {

struct MapPatch {
  cnn::Range pixels;
  cnn::Range channels;
};

// A channels-last map of float32, fp16 or int8 elements.
struct PixelMap {
  BufferId buffer = 0;
  std::size_t offset = 0;  // in bytes
  std::int64_t pixels = 0;
  std::int64_t channels = 0;
  std::int64_t stride = 0;  // Elements from one pixel to the next; 0 repeats one pixel.
  std::size_t element_bytes = sizeof(float);

  [[nodiscard]] bool is_half() const { return element_bytes == sizeof(Half); }
  [[nodiscard]] PixelMap part(std::int64_t begin, std::int64_t count) const {
    return {buffer, offset + static_cast<std::size_t>(begin) * element_bytes,
            pixels, count,
            stride, element_bytes};
  }
  [[nodiscard]] std::byte* at(const Addresses& addresses, std::int64_t pixel,
                              std::int64_t channel = 0) const {
    return addresses[buffer] + offset +
           static_cast<std::size_t>(pixel * stride + channel) * element_bytes;
  }
  bool operator==(const PixelMap&) const = default;
};

// REQUIRES: the place is channels-last.
PixelMap pixel_map(const Place& place);
// New memory for a map of this shape.
PixelMap new_pixel_map(Builder& builder, const cnn::Shape& shape, std::size_t element_bytes);

struct PixelOp {
  std::string name;
  double cost = 0;                 // Of one element, as in LoopKernel.
  std::vector<PixelMap> operands;  // The first is the destination.
  std::function<void(const Addresses&, const MapPatch&)> run;
};

// An element-wise float32 kernel. fp16 operands are converted in chunks that stay in the cache.
PixelOp elementwise(LoopKernel kernel, const std::vector<PixelMap>& operands);
// Copies between maps of one type, or converts between float32 and fp16. It throws if an fp16 value
// has overflowed.
PixelOp copying(const PixelMap& to, const PixelMap& from);

// Whether each output pixel is a copy of one input pixel.
bool is_nearest(const cnn::ResizeKernel& kernel);
// REQUIRES: is_nearest(kernel), and both maps have one type. `shape` is that of the input.
PixelOp nearest(const PixelMap& to, const PixelMap& from, const cnn::Shape& shape,
                const cnn::ResizeKernel& kernel);

// Appends the buffers of the operations' operands.
std::vector<BufferId> with_operands(std::vector<BufferId> buffers, std::span<const PixelOp> ops);

void add_pixel_op(Builder& builder, PixelOp op);

}  // namespace hyps::engine

// Lays out each window of a convolution as one pixel. On the three channels of an image, XNNPACK
// would spend more time and memory on finding the taps than on multiplying them.
#include <algorithm>
#include <cstring>

#include "common/model/engine/executor/pieces.hpp"
#include "common/model/engine/integer/levels.hpp"

namespace hyps::engine {
namespace {

constexpr std::int64_t kCopyBytes = 16;

// Writes the windows of output row `y`.
void gather_row(const ConvolutionForm form, const std::byte* image, std::int64_t y, std::byte* to,
                std::int8_t padding) {
  const std::int64_t row_bytes = form.x.width * form.inputs;
  const std::int64_t run = form.kernel.width * form.inputs;
  const std::int64_t width = form.y().width;
  const std::int64_t copied = std::max(run, kCopyBytes);
  const std::int64_t depth = form.kernel.height * run;
  const std::byte* end = to + width * depth;
  const std::int64_t top = y * form.strides.height - form.pads_begin.height;
  const std::int64_t bottom = top + form.kernel.height;
  const bool has_all_rows = top >= 0 && bottom <= form.x.height;
  for (std::int64_t x = 0; x < width; ++x) {
    const std::int64_t left = (x * form.strides.width - form.pads_begin.width) * form.inputs;
    if (has_all_rows && left >= 0 && left + copied <= row_bytes && depth + kCopyBytes <= end - to) {
      const std::byte* from = image + top * row_bytes + left;
      for (const std::byte* next = to + depth; to != next; to += run, from += row_bytes) {
        std::memcpy(to, from, kCopyBytes);  // The next run overwrites the surplus.
        if (run > kCopyBytes) [[unlikely]]
          std::memcpy(to, from, static_cast<std::size_t>(run));
      }
      continue;
    }
    for (std::int64_t row = top; row < bottom; ++row, to += run) {
      for (std::int64_t i = 0; i < run; ++i) {
        const bool exists =
            row >= 0 && row < form.x.height && left + i >= 0 && left + i < row_bytes;
        to[i] = exists ? image[row * row_bytes + left + i] : static_cast<std::byte>(padding);
      }
    }
  }
}

}  // namespace

Levels add_gathering(Builder& builder, const Levels& x, const ConvolutionForm& form,
                     std::int8_t padding) {
  const ConvolutionForm::Plane plane = form.y();
  const std::int64_t depth = form.kernel.height * form.kernel.width * form.inputs;
  Levels windows = new_levels(builder, {form.images, depth, plane.height, plane.width}, x.values);
  const auto run = [=, from = x.map(), to = windows.map()](const Addresses& addresses,
                                                           const cnn::Range& rows) {
    for (std::int64_t row = rows.begin; row < rows.end; ++row) {
      gather_row(form, from.at(addresses, row / plane.height * form.x.height * form.x.width),
                 row % plane.height, to.at(addresses, row * plane.width), padding);
    }
  };
  const auto work = static_cast<double>(windows.pixels * depth);
  builder.add(std::make_unique<LoopStep>(split(form.images * plane.height, 1, work), run),
              std::array{x.buffer, windows.buffer}, "gather");
  return windows;
}

}  // namespace hyps::engine

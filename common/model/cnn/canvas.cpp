#include "common/model/cnn/canvas.hpp"

#include <algorithm>
#include <utility>
#include <vector>

namespace hyps::cnn {
namespace {

bool is_filler(float value) { return value == filler(false) || value == filler(true); }

std::vector<float> fillers(const Shape& canvas, bool is_transposed) {
  std::vector<float> values(static_cast<std::size_t>(element_count(canvas)), filler(is_transposed));
  return values;
}

}  // namespace

// Both survive the rounding of a feature map to the 11 bits of fp16.
float filler(bool is_transposed) { return is_transposed ? -0x1.7p-100F : -0x1.5p-100F; }

UsedPart used_part(const Tensor& canvas) {
  if (canvas.type != DType::f32 || canvas.data.empty() || !is_filler(canvas.f32().back()))
    return {canvas.shape};
  const float* values = canvas.f32().data();
  if (is_filler(*values)) return {Shape(std::max<std::size_t>(canvas.shape.size(), 1), 0)};
  UsedPart used{canvas.shape, canvas.shape.size() == 4 && canvas.f32().back() == filler(true)};
  std::int64_t stride = element_count(canvas.shape);
  for (std::int64_t& extent : used.shape) {
    stride /= extent;
    while (is_filler(values[(extent - 1) * stride])) --extent;
  }
  return used;
}

Tensor on_canvas(const Tensor& map, const Shape& canvas, bool is_transposed) {
  const std::int64_t rows = map.shape[2];
  const std::int64_t columns = map.shape[3];
  const std::int64_t next_row = is_transposed ? 1 : canvas[3];
  const std::int64_t next_column = is_transposed ? canvas[3] : 1;
  std::vector<float> values = fillers(canvas, is_transposed);
  const float* from = map.f32().data();
  for (std::int64_t plane = 0; plane < map.shape[0] * map.shape[1]; ++plane) {
    for (std::int64_t y = 0; y < rows; ++y) {
      float* to = values.data() + plane * canvas[2] * canvas[3] + y * next_row;
      for (std::int64_t x = 0; x < columns; ++x) to[x * next_column] = *from++;
    }
  }
  return Tensor::floats(canvas, std::move(values));
}

Tensor empty_canvas(const Shape& canvas) { return Tensor::floats(canvas, fillers(canvas, false)); }

}  // namespace hyps::cnn

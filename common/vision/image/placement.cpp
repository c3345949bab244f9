#include "common/vision/image/placement.hpp"

namespace hyps::image {

cnn::Value placement_value(const std::string& name) { return {name, cnn::DType::f32, {8}}; }

cnn::Tensor to_tensor(const Placement& p) {
  return cnn::Tensor::floats(
      {8}, {p.width, p.height, p.left, p.top, p.across, p.down, p.input_width, p.input_height});
}

Placement placement_of(const cnn::Tensor& tensor) {
  if (tensor.type != cnn::DType::f32 || tensor.shape != cnn::Shape{8}) return {};
  const auto values = tensor.f32();
  return {values[0], values[1], values[2], values[3], values[4], values[5], values[6], values[7]};
}

}  // namespace hyps::image

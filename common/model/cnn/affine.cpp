#include "common/model/cnn/affine.hpp"

namespace hyps::cnn {
namespace {

bool lies_along(const Tensor& constant, const Shape& map, std::size_t axis) {
  const Shape& shape = constant.shape;
  if (constant.type != DType::f32 || shape.size() > map.size() || axis >= map.size()) return false;
  const std::int64_t count = element_count(shape);
  return count == 1 || (count == map[axis] && shape.size() + axis >= map.size() &&
                        shape[shape.size() + axis - map.size()] == count);
}

// The scale and shift of `x function number`, or else of `number function x`.
std::optional<std::pair<float, float>> line_of(BinaryKernel::Function function, float number,
                                               bool is_x_first) {
  using enum BinaryKernel::Function;
  if (function == add) return {{1.0F, number}};
  if (function == multiply) return {{number, 0.0F}};
  if (function == subtract) return is_x_first ? std::pair(1.0F, -number) : std::pair(-1.0F, number);
  if (function == divide && is_x_first) return {{1 / number, 0.0F}};
  return std::nullopt;
}

}  // namespace

std::optional<AffineKernel> as_affine(const Graph& graph, BinaryKernel::Function function,
                                      const std::vector<std::string>& operands, std::size_t axis) {
  if (operands.size() != 2 || graph.is_weight(operands[0]) == graph.is_weight(operands[1]))
    return std::nullopt;
  const bool is_x_first = graph.is_weight(operands[1]);
  const Shape& shape = graph.value(operands[is_x_first ? 0 : 1]).shape;
  const Tensor& constant = graph.weights.at(operands[is_x_first ? 1 : 0]);
  if (!lies_along(constant, shape, axis)) return std::nullopt;
  const auto numbers = constant.f32();
  AffineKernel affine;
  for (std::size_t c = 0; c < static_cast<std::size_t>(shape[axis]); ++c) {
    const auto line = line_of(function, numbers[c % numbers.size()], is_x_first);
    if (!line) return std::nullopt;
    affine.scale.push_back(line->first);
    affine.shift.push_back(line->second);
  }
  return affine;
}

}  // namespace hyps::cnn

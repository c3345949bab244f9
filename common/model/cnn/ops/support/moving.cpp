#include "common/model/cnn/ops/support/moving.hpp"

#include <algorithm>

namespace hyps::cnn::ops {

namespace {

// The same walk by fewer axes, so that its rows are as long as they can be.
void join_axes(Shape& walk, Shape& strides) {
  const auto erase = [&](std::size_t axis) {
    walk.erase(walk.begin() + static_cast<std::ptrdiff_t>(axis));
    strides.erase(strides.begin() + static_cast<std::ptrdiff_t>(axis));
  };
  for (std::size_t i = walk.size(); i-- > 0;) {
    if (walk[i] == 1) erase(i);
  }
  for (std::size_t i = walk.size(); i-- > 1;) {
    if (strides[i - 1] != strides[i] * walk[i]) continue;
    walk[i] *= walk[i - 1];
    erase(i - 1);
  }
}

template <typename Element>
Blob copy_rows(const Tensor& x, Shape walk, Shape strides, std::int64_t start) {
  const auto count = element_count(walk);
  if (count == 0) return Blob::of(std::vector<Element>());
  join_axes(walk, strides);
  const std::int64_t length = walk.empty() ? 1 : walk.back();
  const std::int64_t step = strides.empty() ? 1 : strides.back();
  if (!walk.empty()) walk.pop_back();
  std::vector<Element> copy(static_cast<std::size_t>(count));
  const Element* const first = x.values<Element>().data() + start;
  Element* to = copy.data();
  for_each_position(walk, [&](const Shape& position) {
    const Element* from = first + offset_of(position, strides);
    if (step == 1) {
      std::copy_n(from, length, to);
    } else {
      for (std::int64_t i = 0; i < length; ++i) to[i] = from[i * step];
    }
    to += length;
  });
  return Blob::of(std::move(copy));
}

}  // namespace

Operator view(const Operator& op) {
  Operator leading = op;
  leading.role = LayerRole::leads;
  leading.reference = [](const NodeContext& context, const Operands& inputs) {
    return std::vector{Tensor{inputs[0]->type, context.outputs[0].shape, inputs[0]->data}};
  };
  leading.kernel = view_kernel;
  return leading;
}

Kernel view_kernel(const NodeContext& context) {
  const bool is_map = context.inputs[0].type == DType::f32 && element_count(context.shape(0)) > 0;
  if (!is_map) return ReferenceKernel{};
  return ViewKernel{};
}

bool moves_floats(const NodeContext& context) {
  const auto has_floats = [](const Value& value) {
    return value.type == DType::f32 && element_count(value.shape) > 0;
  };
  return has_floats(context.inputs[0]) && std::ranges::all_of(context.outputs, has_floats);
}

std::vector<StridedKernel::Axis> identity_axes(const NodeContext& context) {
  std::vector<StridedKernel::Axis> axes(context.shape(0).size());
  for (std::size_t i = 0; i < axes.size(); ++i) axes[i].source = i;
  return axes;
}

Tensor strided(const Tensor& x, const Shape& shape, const Shape& walk, const Shape& strides,
               std::int64_t start) {
  return with_bits(x.type, [&](auto bits) {
    return Tensor{x.type, shape, copy_rows<decltype(bits)>(x, walk, strides, start)};
  });
}

Shape permuted(const Shape& shape, const Shape& permutation) {
  Shape result;
  for (const std::int64_t axis : permutation) {
    result.push_back(shape[static_cast<std::size_t>(axis)]);
  }
  return result;
}

Tensor rearranged(const Tensor& x, const Shape& seen, const Shape& permutation,
                  const Shape& shape) {
  return strided(x, shape, permuted(seen, permutation), permuted(strides_of(seen), permutation));
}

}  // namespace hyps::cnn::ops

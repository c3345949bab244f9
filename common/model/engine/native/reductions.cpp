// Kernels that combine the elements along an axis: reductions, softmax and layer normalisation.
//
// If that axis is contiguous, vectors run along it. Otherwise each lane handles its own line.
#include <cmath>

#include "common/model/engine/executor/copy.hpp"
#include "common/model/engine/executor/maps.hpp"
#include "common/model/engine/executor/vector_loop.hpp"
#include "common/model/engine/native/kernels.hpp"
#include "common/model/engine/vector_math.hpp"

namespace hyps::engine {
namespace {

using Pointers = std::array<float*, kMaxOperands>;

// It ignores NaN in `x`, as the reference does.
constexpr auto kLarger = [](auto so_far, auto x) { return if_less(so_far, x, x, so_far); };

// Combines term(0) to term(count - 1) in groups, which keeps the rounding error of long sums small.
template <typename V, typename Combine, typename Term>
HYPS_INLINE V accumulate(std::int64_t count, float identity, const Combine& combine,
                         const Term& term) {
  constexpr std::int64_t kGroup = 128;
  V total = splat<V>(identity);
  for (std::int64_t begin = 0; begin < count; begin += kGroup) {
    const std::int64_t end = std::min(begin + kGroup, count);
    V partial = splat<V>(identity);
    for (std::int64_t i = begin; i < end; ++i) partial = combine(partial, term(i));
    total = combine(total, partial);
  }
  return total;
}

// Combines f(x) over a contiguous line. f(filler) must be the identity.
template <int lanes, typename Combine, typename Function = std::identity>
HYPS_INLINE float reduce_line(const float* x, std::int64_t length, float identity,
                              const Combine& combine, float filler, const Function& f = {}) {
  const std::int64_t full = length / lanes;
  const auto term = [&](std::int64_t i) -> VectorOf<lanes> {
    return f(load<lanes>(x + i * lanes));
  };
  auto total = accumulate<VectorOf<lanes>>(full, identity, combine, term);
  if (length % lanes != 0)
    total = combine(total, f(gather<lanes>(x + full * lanes, 1, length % lanes, filler)));
  return fold_lanes<lanes>(total, combine);
}

template <typename Combine>
LoopKernel reducing(std::int64_t length, std::int64_t step, float identity, Combine combine,
                    float factor) {
  const auto along = [=]<int lanes>(const Pointers& data) {
    *data[0] = factor * reduce_line<lanes>(data[1], length, identity, combine, identity);
  };
  const auto across = [=]<typename Cursor>(const Cursor& at) {
    const auto term = [&](std::int64_t i) { return at.read(1, i * step); };
    at.write(factor * accumulate<typename Cursor::V>(length, identity, combine, term));
  };
  LoopKernel kernel{"reduction", kMoveCost / 2 * static_cast<double>(length), {}};
  kernel.body = step == 1 ? by_elements(along) : by_vectors<2>(across);
  return kernel;
}

// Masked and negligible terms become exactly zero, because subnormal numbers are slow.
template <typename V>
HYPS_INLINE V softmax_term(V difference) {
  constexpr float kNegligible = -60;
  const V power = exponential(difference);
  return if_less(difference, splat<V>(kNegligible), V{}, power);
}

LoopKernel softmax_loop(std::int64_t length, std::int64_t step) {
  const auto along = [=]<int lanes>(const Pointers& data) {
    float* y = data[0];
    const float* x = data[1];
    const float largest = reduce_line<lanes>(x, length, -INFINITY, kLarger, -INFINITY);
    const auto power = [&](std::int64_t i, std::int64_t count) {
      const auto term = softmax_term(gather<lanes>(x + i * lanes, 1, count, -INFINITY) - largest);
      scatter<lanes>(y + i * lanes, 1, count, term);
      return term;
    };
    auto sum = accumulate<VectorOf<lanes>>(length / lanes, 0, std::plus(),
                                           [&](std::int64_t i) { return power(i, lanes); });
    if (length % lanes != 0) sum += power(length / lanes, length % lanes);
    const float factor = 1 / fold_lanes<lanes>(sum, std::plus());
    for_each_chunk<lanes>(length, [&](std::int64_t i, std::int64_t count) {
      scatter<lanes>(y + i, 1, count, factor * gather<lanes>(y + i, 1, count));
    });
  };
  const auto across = [=]<typename Cursor>(const Cursor& at) {
    using Lanes = typename Cursor::V;
    const Lanes largest = accumulate<Lanes>(length, -INFINITY, kLarger,
                                            [&](std::int64_t i) { return at.read(1, i * step); });
    const Lanes factor = 1.0F / accumulate<Lanes>(length, 0, std::plus(), [&](std::int64_t i) {
                           const Lanes power = softmax_term(at.read(1, i * step) - largest);
                           at.write(power, i * step);
                           return power;
                         });
    for (std::int64_t i = 0; i < length; ++i) at.write(factor * at.read(0, i * step), i * step);
  };
  LoopKernel kernel{"softmax", 4 * kMoveCost * static_cast<double>(length), {}};
  kernel.body = step == 1 ? by_elements(along) : by_vectors<2>(across);
  return kernel;
}

// Operand 2 holds the value of each bin.
LoopKernel expectation_loop(std::int64_t bins, std::int64_t step) {
  const auto across = [=]<typename Cursor>(const Cursor& at) {
    using Lanes = typename Cursor::V;
    Lanes terms[cnn::ExpectationKernel::kMaxBins];
    const Lanes largest = accumulate<Lanes>(
        bins, -INFINITY, kLarger, [&](std::int64_t i) { return terms[i] = at.read(1, i * step); });
    const Lanes factor = 1.0F / accumulate<Lanes>(bins, 0, std::plus(), [&](std::int64_t i) {
                           return terms[i] = softmax_term(terms[i] - largest);
                         });
    Lanes mean{};
    for (std::int64_t i = 0; i < bins; ++i) mean += (factor * terms[i]) * at.row[2][i];
    at.write(mean);
  };
  return {"expectation", 4 * kMoveCost * static_cast<double>(bins), by_vectors<2>(across)};
}

LoopKernel layer_norm_loop(std::int64_t length, float epsilon) {
  const auto along = [=]<int lanes>(const Pointers& data) {
    const float* x = data[1];
    const auto size = static_cast<float>(length);
    const float mean = reduce_line<lanes>(x, length, 0, std::plus(), 0) / size;
    const auto square = [mean](auto v) { return (v - mean) * (v - mean); };
    const float factor =
        1 / std::sqrt(reduce_line<lanes>(x, length, 0, std::plus(), mean, square) / size + epsilon);
    for_each_chunk<lanes>(length, [&](std::int64_t i, std::int64_t count) {
      const auto read = [&](std::size_t k) { return gather<lanes>(data[k] + i, 1, count); };
      scatter<lanes>(data[0] + i, 1, count, (read(1) - mean) * factor * read(2) + read(3));
    });
  };
  return {"layer norm", 2 * kMoveCost * static_cast<double>(length), by_elements(along)};
}

// The place's plain bytes under another shape.
Addressing reshaped(const Place& place, const cnn::Shape& shape) {
  return addressing_of({place.buffer, plain_desc(shape), place.offset});
}

}  // namespace

bool emit_native(Builder& builder, const Group& group, const cnn::ReduceKernel& kernel) {
  const std::string& input = group.head.inputs[0];
  const std::string& output = group.outputs().front();
  cnn::Shape extents = builder.shape(input);
  std::int64_t length = 1;
  for (std::size_t i = kernel.begin; i < kernel.end; ++i) length *= std::exchange(extents[i], 1);

  // Pixels are evenly spaced in every layout. Other axes are only so in the plain one.
  Place x = builder.place(input);
  std::int64_t step = channel_block(x.desc);
  if (const auto pixels = pixels_of(x.desc)) step = pixels->stride;
  if (kernel.begin != 2 || kernel.end != extents.size() || is_plain(x.desc)) {
    x = builder.place_plain(input);
    step = strides_of(plain_desc(builder.shape(input)))[kernel.end - 1];
  }
  const Place y = builder.define(output, plain_desc(builder.shape(output)));
  using Function = cnn::ReduceKernel::Function;
  const float factor = kernel.function == Function::mean ? 1 / static_cast<float>(length) : 1;
  const std::vector operands{reshaped(y, extents), addressing_of(x)};
  if (kernel.function == Function::maximum) {
    add_loop_nest(builder, extents, operands, reducing(length, step, -INFINITY, kLarger, 1));
  } else {
    add_loop_nest(builder, extents, operands, reducing(length, step, 0, std::plus(), factor));
  }
  return true;
}

void softmax_rows(float* x, std::int64_t rows, std::int64_t length) {
  LoopTile tile{};
  tile.data = {x, x};
  tile.rows = rows;
  tile.length = 1;
  tile.row_step = {length, length};
  softmax_loop(length, 1).body(tile);
}

bool emit_native(Builder& builder, const Group& group, const cnn::SoftmaxKernel& kernel) {
  const std::string& output = group.outputs().front();
  if (!builder.is_floats(output)) return false;
  const cnn::Shape shape{kernel.outer, kernel.length, kernel.inner};
  const Place x = builder.place_plain(group.head.inputs[0]);
  const Place y = builder.define(output, plain_desc(builder.shape(output)));
  add_loop_nest(builder, {kernel.outer, 1, kernel.inner}, {reshaped(y, shape), reshaped(x, shape)},
                softmax_loop(kernel.length, kernel.inner));
  return true;
}

bool emit_native(Builder& builder, const Group& group, const cnn::ExpectationKernel& kernel) {
  const auto& inputs = group.head.inputs;
  const std::string& output = group.outputs().front();
  const Place map = builder.place(inputs[0]);
  Addressing x = addressing_of(channel_block(map.desc) > 1 ? builder.place_plain(inputs[0]) : map);
  const std::int64_t step = x.strides[1];
  x.strides[1] *= kernel.bins;
  const Place y = builder.define(output, plain_desc(builder.shape(output)));
  const cnn::Shape extents{dims_of(y.desc)[0], dims_of(y.desc)[2], dims_of(y.desc)[3]};
  const Addressing values{builder.place(inputs[1]).buffer, 0, {0, 0, 0}};
  add_loop_nest(builder, extents, {reshaped(y, extents), x, values},
                expectation_loop(kernel.bins, step));
  return true;
}

bool emit_native(Builder& builder, const Group& group, const cnn::LayerNormKernel& kernel) {
  const auto& inputs = group.head.inputs;
  const std::string& output = group.outputs().front();
  if (!builder.is_floats(output)) return false;
  const cnn::Shape shape{cnn::element_count(builder.shape(output)) / kernel.length, kernel.length};
  const auto repeated = [&](std::size_t i) -> Addressing {
    if (i >= inputs.size() || inputs[i].empty()) {
      return {
          builder.constant(std::vector<float>(static_cast<std::size_t>(kernel.length))), 0, {0, 1}};
    }
    const Addressing place = addressing_of(builder.place_plain(inputs[i]));
    return {place.buffer, place.offset, {0, 1}};
  };
  const Place x = builder.place_plain(inputs[0]);
  const Place y = builder.define(output, plain_desc(builder.shape(output)));
  add_loop_nest(builder, {shape[0], 1},
                {reshaped(y, shape), reshaped(x, shape), repeated(1), repeated(2)},
                layer_norm_loop(kernel.length, kernel.epsilon));
  return true;
}

}  // namespace hyps::engine

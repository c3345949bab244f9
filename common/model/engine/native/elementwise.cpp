// Activations, arithmetic with broadcasting, and batch normalisation.
#include <cmath>

#include "common/model/engine/executor/copy.hpp"
#include "common/model/engine/executor/maps.hpp"
#include "common/model/engine/executor/vector_loop.hpp"
#include "common/model/engine/native/kernels.hpp"
#include "common/model/engine/vector_math.hpp"

namespace hyps::engine {
namespace {

constexpr double kExponentialCost = 48;

template <typename Function>
LoopKernel mapping(double cost, const Function& f) {
  LoopKernel kernel{"function", cost, {}};
  kernel.body = by_vectors<2>([f](const auto& at) { at.write(f(at.read(1))); });
  return kernel;
}

template <typename Function>
LoopKernel combining(Function f) {
  const auto body = [f](const LoopTile& tile) {
    vectorised([&]<int lanes>() {
      if (tile.step[2] != 0 || (tile.row_step[2] != 0 && tile.rows > 1)) {
        return for_each_vector<lanes, 3>(
            tile, [f](const auto& at) { at.write(f(at.read(1), at.read(2))); });
      }
      // A scalar operand would otherwise make all operands take the strided path.
      for_each_vector<lanes, 2>(tile, [f, scalar = *tile.data[2]](const auto& at) {
        const auto x = at.read(1);
        at.write(f(x, splat<std::remove_const_t<decltype(x)>>(scalar)));
      });
    });
  };
  return {"arithmetic", kMoveCost, body};
}

LoopKernel loop_of(const cnn::UnaryKernel& kernel) {
  using Function = cnn::UnaryKernel::Function;
  const float alpha = kernel.alpha;
  const float beta = kernel.beta;
  switch (kernel.function) {
    case Function::relu:
      return mapping(kMoveCost, [](auto x) { return at_least(x, 0); });
    case Function::leaky_relu:
      return mapping(kMoveCost, [=](auto x) { return if_less(x, decltype(x){}, alpha * x, x); });
    case Function::clip:
      return mapping(kMoveCost, [=](auto x) { return at_most(at_least(x, alpha), beta); });
    case Function::hard_sigmoid:
      return mapping(kMoveCost, [=](auto x) { return at_most(at_least(alpha * x + beta, 0), 1); });
    case Function::hard_swish:
      return mapping(kMoveCost,
                     [](auto x) { return x * at_most(at_least(x * (1.0F / 6) + 0.5F, 0), 1); });
    case Function::abs:
      return mapping(kMoveCost, [](auto x) { return absolute(x); });
    case Function::sqrt:
      return mapping(kMoveCost, [](auto x) {
        for (std::size_t i = 0; i < sizeof(x) / sizeof(float); ++i) x[i] = std::sqrt(x[i]);
        return x;
      });
    case Function::exp:  // Squaring lets the result overflow and underflow as it should.
      return mapping(kExponentialCost, [](auto x) {
        const auto root = exponential(0.5F * x);
        return root * root;
      });
    case Function::sigmoid:
      return mapping(kExponentialCost, [](auto x) { return sigmoid(x); });
    case Function::tanh:
      return mapping(kExponentialCost, [](auto x) { return hyperbolic_tangent(x); });
    case Function::swish:
      return mapping(kExponentialCost, [](auto x) { return swish(x); });
    case Function::gelu:
      return mapping(kExponentialCost, [](auto x) { return gelu(x); });
    case Function::gelu_tanh:
      return mapping(kExponentialCost, [](auto x) { return gelu_tanh(x); });
  }
  return {};
}

LoopKernel loop_of(cnn::BinaryKernel::Function function) {
  using Function = cnn::BinaryKernel::Function;
  switch (function) {
    case Function::add:
      return combining(std::plus());
    case Function::multiply:
      return combining(std::multiplies());
    case Function::subtract:
      return combining(std::minus());
    case Function::divide:
      return combining(std::divides());
    case Function::maximum:
      return combining([](auto a, auto b) { return if_less(b, a, a, b); });
    case Function::minimum:
      return combining([](auto a, auto b) { return if_less(a, b, a, b); });
  }
  return {};
}

// As Quantiser::level_of, but with the steps from the zero point in the low bits of a float.
template <typename V>
HYPS_INLINE V rounded_steps(const cnn::Quantiser& quantiser, V x) {
  const V low = splat<V>(quantiser.saturate(-INFINITY));
  const V high = splat<V>(quantiser.saturate(INFINITY));
  V steps = x / quantiser.scale;
  steps = if_less(low, steps, steps, low);
  return if_less(steps, high, steps, high) + cnn::Quantiser::kRound;
}

LoopKernel loop_of(const cnn::QuantiseKernel& kernel) {
  using cnn::Quantiser;
  const Quantiser input = kernel.input;
  if (kernel.values == input.values()) {
    return mapping(kMoveCost, [input](auto x) {
      return (rounded_steps(input, x) - Quantiser::kRound) * input.scale;
    });
  }
  const auto table = std::make_shared<const std::vector<float>>(kernel.values);
  return mapping(kExponentialCost, [input, table](auto x) {
    using Bits = decltype(x < x);
    const Bits index =
        reinterpret_cast<Bits>(rounded_steps(input, x)) -
        (std::bit_cast<int>(Quantiser::kRound) - input.zero_point + Quantiser::kLowest);
    const float* values = table->data();
    for (std::size_t i = 0; i < sizeof(x) / sizeof(float); ++i) x[i] = values[index[i]];
    return x;
  });
}

// A value as an operand of a loop over `y`. It is reordered first if that loop would read it with
// large strides.
Addressing operand_for(Builder& builder, const std::string& value, const Place& y) {
  const cnn::Shape extents = dims_of(y.desc);
  Place place = builder.place(value);
  const auto block = channel_block(place.desc);
  const auto own_block = channel_block(y.desc);
  if (dims_of(place.desc) != extents) {
    place = builder.place_plain(value);
  } else if (is_plain(place.desc) != is_plain(y.desc) || (block > 1 && block != own_block)) {
    place = builder.place_as(value, layout_like(y.desc, extents));
  }
  return broadcast(place, extents);
}

// Folds the inputs from the left. The result has the layout of a feature map among them.
void add_folded(Builder& builder, const Group& group, const LoopKernel& kernel) {
  const auto& inputs = group.head.inputs;
  const std::string& output = group.outputs().front();
  Desc layout = plain_desc(builder.shape(output));
  for (const std::string& input : inputs) {
    if (builder.shape(input) != builder.shape(output) || builder.graph().is_weight(input)) continue;
    const Desc own = builder.place(input).desc;
    if (is_plain(layout) || channel_block(own) > channel_block(layout)) layout = own;
  }
  const Place y = define_like(builder, output, layout);
  Addressing left = operand_for(builder, inputs[0], y);
  for (std::size_t i = 1; i < inputs.size(); ++i) {
    add_loop_nest(builder, dims_of(y.desc),
                  {addressing_of(y), left, operand_for(builder, inputs[i], y)}, kernel);
    left = addressing_of(y);
  }
}

bool add_mapping(Builder& builder, const Group& group, LoopKernel kernel) {
  if (!builder.is_floats(group.outputs().front())) return false;
  const Place x = builder.place(group.head.inputs[0]);
  const std::string& output = group.outputs().front();
  const auto join = builder.joined(output);
  // A detector's scores end up in a plain output, so this pass reorders them too.
  const bool reorders = join && !join->pixel && builder.is_defined(join->whole) &&
                        is_plain(builder.place(join->whole).desc) && pixels_of(x.desc) &&
                        !is_plain(x.desc);
  const Place y = reorders ? builder.define(output, plain_desc(builder.shape(output)))
                           : define_like(builder, output, x.desc);
  add_loop_nest(builder, dims_of(y.desc), {addressing_of(y), addressing_of(x)},
                reorders ? after_copy(std::move(kernel)) : std::move(kernel));
  return true;
}

}  // namespace

bool emit_native(Builder& builder, const Group& group, const cnn::UnaryKernel& kernel) {
  return add_mapping(builder, group, loop_of(kernel));
}

bool emit_native(Builder& builder, const Group& group, const cnn::QuantiseKernel& kernel) {
  return add_mapping(builder, group, loop_of(kernel));
}

bool emit_native(Builder& builder, const Group& group, const cnn::BinaryKernel& kernel) {
  if (!builder.is_floats(group.outputs().front())) return false;
  add_folded(builder, group, loop_of(kernel.function));
  return true;
}

bool emit_native(Builder& builder, const Group& group, const cnn::PReluKernel& /*kernel*/) {
  if (!builder.is_floats(group.outputs().front())) return false;
  add_folded(builder, group,
             combining([](auto x, auto slope) { return if_less(x, decltype(x){}, slope * x, x); }));
  return true;
}

bool emit_native(Builder& builder, const Group& group, const cnn::AffineKernel& kernel) {
  if (!builder.is_floats(group.outputs().front())) return false;
  const Place x = builder.place(group.head.inputs[0]);
  const Place y = define_like(builder, group.outputs().front(), x.desc);
  const cnn::Shape extents = dims_of(y.desc);
  const auto per_channel = [&](const std::vector<float>& values) {
    Addressing operand{builder.constant(values), 0, cnn::Shape(extents.size(), 0)};
    operand.strides[1] = 1;
    return operand;
  };
  const float least = group.post.empty() ? -INFINITY : 0;  // Only a ReLU is fused.
  const auto scale = [least](const auto& at) {
    at.write(at_least(at.read(1) * at.read(2) + at.read(3), least));
  };
  add_loop_nest(
      builder, extents,
      {addressing_of(y), addressing_of(x), per_channel(kernel.scale), per_channel(kernel.shift)},
      {"scaled", kMoveCost, by_vectors<4>(scale)});
  return true;
}

PixelOp activation(const cnn::UnaryKernel& kernel, const PixelMap& y, const PixelMap& x) {
  PixelOp op = elementwise(loop_of(kernel), {y, x});
#if defined(__aarch64__)
  if (kernel.function == cnn::UnaryKernel::Function::swish && y.is_half() && y == x) {
    op.run = [y](const Addresses& addresses, const MapPatch& patch) {
      const auto& [pixels, channels] = patch;
      swish_fp16({reinterpret_cast<Half*>(y.at(addresses, pixels.begin, channels.begin)), y.stride},
                 {pixels.size(), channels.size()});
    };
  }
#endif
  return op;
}

PixelOp arithmetic(const cnn::BinaryKernel& kernel, const PixelMap& y, const PixelMap& a,
                   const PixelMap& b) {
  return elementwise(loop_of(kernel.function), {y, a, b});
}

void add_sum(Builder& builder, const cnn::Shape& extents, const Addressing& y,
             const Addressing& x) {
  add_loop_nest(builder, extents, {y, y, x}, loop_of(cnn::BinaryKernel::Function::add));
}

LoopKernel post_op_loop(const PostOp& op) {
  return op.kind == PostOp::Kind::add ? loop_of(cnn::BinaryKernel::Function::add)
                                      : loop_of(op.unary);
}

void add_post_ops(Builder& builder, const Place& y, std::span<const PostOp> post) {
  const Addressing result = addressing_of(y);
  for (const PostOp& op : post) {
    if (op.kind == PostOp::Kind::add) {
      add_sum(builder, dims_of(y.desc), result, operand_for(builder, op.operand, y));
    } else {
      add_loop_nest(builder, dims_of(y.desc), {result, result}, loop_of(op.unary));
    }
  }
}

}  // namespace hyps::engine

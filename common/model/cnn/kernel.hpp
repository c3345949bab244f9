// Kernels: the closed set of things a fast engine must be able to do. An operator (open set, one
// file each in ops/) says which kernel it is for given shapes; an engine implements kernels and
// knows no operator. Operand i of a kernel is input i of the node. All maps are NCHW, float32.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "common/model/cnn/quantiser.hpp"

namespace hyps::cnn {

// Spatial window of convolution and pooling, per spatial axis (1 to 3 of them).
struct Window {
  std::vector<std::int64_t> kernel;
  std::vector<std::int64_t> strides;
  std::vector<std::int64_t> dilations;  // 1 = dense
  std::vector<std::int64_t> pads_begin;
  std::vector<std::int64_t> pads_end;  // may exceed what floor division uses (ceil_mode)
};

// inputs: x [N,C,...], w [M,C/groups,...], optional bias [M]
struct ConvKernel {
  Window window;
  std::int64_t groups = 1;
};

// inputs: x [N,C,...], w [C,M/groups,...], optional bias [M]; the window is the convolution's whose
// gradient this is: it slides over the output
struct DeconvKernel {
  Window window;
  std::int64_t groups = 1;
};

// inputs: x
struct PoolKernel {
  enum class Kind { max, average_with_pads, average_without_pads };
  Kind kind = Kind::max;
  Window window;
};

// inputs: a, b, optional c: alpha * op(a) * op(b) + beta * c, c broadcast to the output.
// a and b may have leading batch axes (broadcast) only when neither is transposed.
struct MatMulKernel {
  bool transpose_a = false;
  bool transpose_b = false;
  float alpha = 1;
  float beta = 1;
};

// inputs: x; y = f(x)
struct UnaryKernel {
  // leaky_relu: times alpha below zero; clip: to [alpha, beta]; swish: x * sigmoid(x);
  // hard_sigmoid: alpha * x + beta, clipped to [0, 1]; the others have no parameter
  enum class Function {
    relu,
    leaky_relu,
    clip,
    sigmoid,
    tanh,
    abs,
    sqrt,
    exp,
    hard_swish,
    swish,
    hard_sigmoid,
    gelu,
    gelu_tanh
  };
  Function function = Function::relu;
  float alpha = 0;
  float beta = 0;
};

// inputs: two or more, broadcast as ONNX (numpy) does; folded from the left
struct BinaryKernel {
  enum class Function { add, multiply, subtract, divide, maximum, minimum };
  Function function = Function::add;
};

// inputs: x, slope (constant, broadcast to x); y = x where positive, else slope * x
struct PReluKernel {};

// inputs: x; y = scale[c] * x + shift[c] along axis 1
struct AffineKernel {
  std::vector<float> scale;
  std::vector<float> shift;
};

// inputs: x, seen as [outer, length, inner]; softmax along `length`
struct SoftmaxKernel {
  std::int64_t outer = 1;
  std::int64_t length = 1;
  std::int64_t inner = 1;
};

// inputs: x [N,sides*bins,M], w with `bins` elements; y [N,1,sides,M] is the mean of w under the
// softmax of each side's bins. Detectors such as YOLOv8 decode the sides of their boxes this way.
struct ExpectationKernel {
  static constexpr std::int64_t kMaxBins = 32;
  std::int64_t bins = 1;
};

// inputs: x; across channels: x / (bias + alpha / size * sum of squares over the window)^beta
struct LrnKernel {
  std::int64_t size = 1;
  float alpha = 0;
  float beta = 0;
  float bias = 0;
};

// inputs: all; concatenated along axis
struct ConcatKernel {
  std::int64_t axis = 1;
};

// inputs: x; the same elements in the same order under the output's shape: no copy is needed
struct ViewKernel {};

// inputs: x; each output reads x with its own order of axes, offsets and steps, as Transpose, Slice
// and Split do
struct StridedKernel {
  struct Axis {  // Index i of this output axis is index begin + i * step of the source axis.
    std::size_t source = 0;
    std::int64_t begin = 0;
    std::int64_t step = 1;
  };
  std::vector<std::vector<Axis>> outputs;
};

// inputs: x; each axis grows by `begin` and `end` elements, which are set to `value`
struct PadKernel {
  std::vector<std::int64_t> begin;
  std::vector<std::int64_t> end;
  float value = 0;
};

// inputs: x [N,C,H,W]; each output row, and each column, is a weighted sum of those of x
struct ResizeKernel {
  struct Filter {  // `taps` consecutive entries describe one output.
    std::size_t taps = 1;
    std::vector<std::int64_t> sources;
    std::vector<float> weights;
  };
  Filter rows;
  Filter columns;
};

// inputs: x; reduces the axes [begin, end)
struct ReduceKernel {
  enum class Function { sum, mean, maximum };
  Function function = Function::sum;
  std::size_t begin = 0;
  std::size_t end = 0;
};

// inputs: x, scale [length], optional bias [length]; normalises each run of `length` elements
struct LayerNormKernel {
  std::int64_t length = 1;
  float epsilon = 0;
};

// inputs: x; y = values[the level of x, counted from the lowest]. If x or y is uint8, it holds
// that count instead of a value.
struct QuantiseKernel {
  Quantiser input;
  std::vector<float> values;
};

// inputs: x [N,C,H,W], int8 w [M,C/groups,kH,kW], bias [M] of whole numbers, multipliers [M].
// The steps of x from its zero point are convolved exactly. Each sum is rounded to float32 and
// multiplied by its channel's multiplier, which gives the steps of y.
struct IntegerConvKernel {
  // With these bounds, sums fit an int32 and multipliers suit XNNPACK.
  static constexpr std::int64_t kMaxProducts = 32768;
  static constexpr float kMaxBias = 0x1p30F;
  static constexpr float kMinMultiplier = 0x1p-32F;
  static constexpr float kMaxMultiplier = 255;

  ConvKernel conv;
  Quantiser input;
  Quantiser output;
};

// inputs: x, int8 w [M,...], bias [M], scales [M]. Each row of x is rounded by a RowQuantiser of
// its own, and multiplied by the weights times their scales. A row is a window of the convolution
// if there is one, which has one group, and otherwise the last axis of x.
struct DynamicKernel {
  std::optional<ConvKernel> conv;
};

// No faster form than the reference: the engine calls Operator::reference on plain tensors.
struct ReferenceKernel {};

using Kernel = std::variant<ConvKernel, DeconvKernel, PoolKernel, MatMulKernel, UnaryKernel,
                            BinaryKernel, PReluKernel, AffineKernel, SoftmaxKernel, LrnKernel,
                            ConcatKernel, ViewKernel, StridedKernel, PadKernel, ResizeKernel,
                            ReduceKernel, LayerNormKernel, QuantiseKernel, IntegerConvKernel,
                            DynamicKernel, ExpectationKernel, ReferenceKernel>;

}  // namespace hyps::cnn

// Cast: another element type. Floats are cut towards zero and stop at the ends of an integer type,
// NaN becomes 0; integers wrap around.
#include <cmath>
#include <limits>

#include "common/model/cnn/ops/support/moving.hpp"
#include "common/model/cnn/ops/support/slicing.hpp"
#include "common/model/cnn/ops/support/tiling.hpp"

namespace hyps::cnn::ops {

namespace {

// ONNX's numbers of the element types.
std::optional<DType> type_named(std::int64_t number) {
  switch (number) {
    case 1:
    case 10:  // float16 and
    case 16:  // bfloat16, which the importer widens everywhere
      return DType::f32;
    case 2:
      return DType::u8;
    case 6:
      return DType::i32;
    case 7:
      return DType::i64;
    case 9:
      return DType::boolean;
    default:
      return std::nullopt;
  }
}

Values infer_cast(const NodeContext& context) {
  const auto type = type_named(context.integer("to", 0));
  if (!type) {
    return context.unsupported(
        "element type " + std::to_string(context.integer("to", 0)) +
        " is not supported; supported are float32 (1), float16 (10) and bfloat16 (16), all "
        "computed as float32, and uint8 (2), int32 (6), int64 (7) and bool (9)");
  }
  return one_output(context, *type, context.shape(0));
}

template <typename To, typename From>
To converted(From x) {
  if constexpr (std::is_same_v<From, float> && !std::is_same_v<To, float>) {
    using Limits = std::numeric_limits<To>;
    if (std::isnan(x)) return 0;
    if (x >= static_cast<float>(Limits::max())) return Limits::max();
    if (x <= static_cast<float>(Limits::min())) return Limits::min();
  }
  return static_cast<To>(x);
}

std::vector<Tensor> convert_elements(const NodeContext& context, const Operands& inputs) {
  const Value& output = context.outputs[0];
  const Tensor& x = *inputs[0];
  if (x.type == output.type) return {{x.type, output.shape, x.data}};
  return {with_element(x.type, [&](auto element) {
    using From = decltype(element);
    if (output.type == DType::boolean) {
      return map_elements<std::uint8_t, From>(x, output,
                                              [](From value) { return value != From{}; });
    }
    return with_element(output.type, [&](auto wanted) {
      using To = decltype(wanted);
      return map_elements<To, From>(x, output, converted<To, From>);
    });
  })};
}

}  // namespace

Operator cast() {
  using enum AttributeKind;  // saturate: of types of eight bits, which are refused
  const auto kernel = [](const NodeContext& context) -> Kernel {
    if (context.outputs[0].type != context.inputs[0].type) return ReferenceKernel{};
    return view_kernel(context);
  };
  return {.type = "Cast",
          .forms = {{.attributes = {{"saturate", integer}, {"to", integer}}}},
          .outputs = infer_cast,
          .reference = convert_elements,
          .kernel = kernel,
          .slice = slice_first_input,
          .tile = tile_first_input};
}

}  // namespace hyps::cnn::ops

// Identity: y = x.
#include "common/model/cnn/ops/support/moving.hpp"
#include "common/model/cnn/ops/support/slicing.hpp"
#include "common/model/cnn/ops/support/tiling.hpp"

namespace hyps::cnn::ops {

Operator identity() {
  return {
      .type = "Identity",
      .passes_through = true,
      .outputs = [](const NodeContext& context) { return one_moved(context, context.shape(0)); },
      .reference = [](const auto&, const Operands& inputs) { return std::vector{*inputs[0]}; },
      .kernel = view_kernel,
      .slice = slice_first_input,
      .tile = tile_first_input};
}

}  // namespace hyps::cnn::ops

// Operators whose indices are data. Constant ones are checked while a model is loaded, others when
// they are used.
#pragma once

#include <vector>

#include "common/model/cnn/ops/support/check.hpp"

namespace hyps::cnn::ops {

// Index number i counts along extents[i modulo their number], from the end if it is negative.
Result<std::vector<std::int64_t>> indices_within(const NodeContext& context, const Tensor& indices,
                                                 const Shape& extents);
// Input 1 has integers, which are within these extents where they are constant.
Status check_indices(const NodeContext& context, const Shape& extents);

// How input 1 names parts of the first input, all of one size.
struct Naming {
  Status (*check)(const NodeContext& context);
  // Of all that is named, together. REQUIRES: check, here and below.
  Shape (*shape)(const NodeContext& context);
  // Where each part begins, in elements.
  Result<std::vector<std::int64_t>> (*places)(const NodeContext& context, const Tensor& indices);
};
// Single elements: an index is for the attribute `axis`, its own position for the other axes.
extern const Naming kElements;
// A row of indices is for the first axes, or those after the `batch_dims` that both inputs share;
// the part is whatever lies there.
extern const Naming kRows;

// What is named.
Operator gathering(const Operator& op, const Naming& naming);
// The first input with input 2 in those places, combined with what is there as the attribute
// `reduction` says.
Operator scattering(const Operator& op, const Naming& naming);

}  // namespace hyps::cnn::ops

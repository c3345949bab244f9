// GatherND: parts of a tensor, each by a row of indices for its first axes. Since opset 11.
#include "common/model/cnn/ops/support/indexing.hpp"

namespace hyps::cnn::ops {

Operator gather_nd() {
  return gathering({.type = "GatherND",
                    .opset_min = 11,
                    .forms = {{.inputs = {2, 2}},
                              {.since = 12,
                               .inputs = {2, 2},
                               .attributes = {{"batch_dims", AttributeKind::integer}}}}},
                   kRows);
}

}  // namespace hyps::cnn::ops

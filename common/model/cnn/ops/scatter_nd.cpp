// ScatterND: a tensor with other parts in some places, each by a row of indices for its first axes.
// Since opset 11.
#include "common/model/cnn/ops/support/indexing.hpp"

namespace hyps::cnn::ops {

Operator scatter_nd() {
  return scattering({.type = "ScatterND",
                     .opset_min = 11,
                     .forms = {{.inputs = {3, 3}},
                               {.since = 16,
                                .inputs = {3, 3},
                                .attributes = {{"reduction", AttributeKind::text}}}}},
                    kRows);
}

}  // namespace hyps::cnn::ops

// GatherElements: single elements, each by its index along one axis. Since opset 11.
#include "common/model/cnn/ops/support/indexing.hpp"

namespace hyps::cnn::ops {

Operator gather_elements() {
  return gathering(
      {.type = "GatherElements",
       .opset_min = 11,
       .forms = {{.inputs = {2, 2}, .attributes = {{"axis", AttributeKind::integer}}}}},
      kElements);
}

}  // namespace hyps::cnn::ops

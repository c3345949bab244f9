// ScatterElements: a tensor with other elements in some places, each by its index along one axis.
// Since opset 11.
#include "common/model/cnn/ops/support/indexing.hpp"

namespace hyps::cnn::ops {

Operator scatter_elements() {
  using enum AttributeKind;
  return scattering({.type = "ScatterElements",
                     .opset_min = 11,
                     .forms = {{.inputs = {3, 3}, .attributes = {{"axis", integer}}},
                               {.since = 16,
                                .inputs = {3, 3},
                                .attributes = {{"axis", integer}, {"reduction", text}}}}},
                    kElements);
}

}  // namespace hyps::cnn::ops

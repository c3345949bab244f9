// The steps of a dynamic layer (cnn::DynamicKernel), which reads and writes floats.
#pragma once

#include "common/model/engine/integer/product.hpp"
#include "common/model/engine/program.hpp"

namespace hyps::engine {

void emit_dynamic(Builder& builder, const Group& group, const cnn::DynamicKernel& kernel,
                  Int8Library library);

}  // namespace hyps::engine

// Convolutions of few inputs on large maps, by rows.
#pragma once

#include "common/engine/executor/builder.hpp"
#include "common/engine/program.hpp"

namespace hyps::engine {

// `x` and `y`: how the maps are to lie. False, with nothing added, where oneDNN's form is better.
bool emit_narrow(Builder& builder, const Group& group, const cnn::ConvKernel& kernel, const Desc& x,
                 const Desc& y);

}  // namespace hyps::engine

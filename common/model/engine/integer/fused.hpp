// An integer convolution as one oneDNN primitive, which also rescales the sums and adds a residual.
// It reads no copy of the windows, but may round otherwise than the reference.
//
// oneDNN is fastest on unsigned levels. A map holds those if the halves of its table are swapped.
#pragma once

#include <optional>

#include "common/model/engine/integer/levels.hpp"
#include "common/model/engine/program.hpp"

namespace hyps::engine {

// Whether oneDNN has a fast kernel for the convolution, whose integer sums are right.
bool suits_fused(Builder& builder, const Operation& op);

struct FusedSum {
  cnn::Quantiser residual;
  cnn::Quantiser result;
};

// With `sum`, y holds the residual, which is overwritten. REQUIRES: suits_fused(), and both maps
// are unsigned and have no gaps.
void add_fused(Builder& builder, const Operation& op, const Levels& x, const Levels& y,
               const std::optional<FusedSum>& sum);

}  // namespace hyps::engine

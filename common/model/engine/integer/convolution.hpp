// The steps of an integer convolution (cnn::IntegerConvKernel), which give the same bits in either
// library.
#pragma once

#include <optional>

#include "common/model/engine/integer/levels.hpp"
#include "common/model/engine/integer/product.hpp"
#include "common/model/engine/program.hpp"

namespace hyps::engine {

// With `next`, each result is then rounded to that quantiser's levels while it is in the cache.
void add_level_convolution(Builder& builder, const Operation& op, Levels x, const Levels& y,
                           const std::optional<cnn::Quantiser>& next, Int8Library library);

}  // namespace hyps::engine

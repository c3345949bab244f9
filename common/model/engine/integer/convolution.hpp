// The steps of an integer convolution (cnn::IntegerConvKernel), which give the same bits in either
// library.
#pragma once

#include <functional>

#include "common/model/engine/integer/levels.hpp"
#include "common/model/engine/integer/product.hpp"
#include "common/model/engine/program.hpp"

namespace hyps::engine {

// Gives the operations for these channels of the result. They run while it is in the cache.
using LevelEpilogue = std::function<std::vector<PixelOp>(const cnn::Range& channels)>;

void add_level_convolution(Builder& builder, const Operation& op, Levels x, const Levels& y,
                           const LevelEpilogue& epilogue_for, Int8Library library);

}  // namespace hyps::engine

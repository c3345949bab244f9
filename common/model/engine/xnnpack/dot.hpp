// The products of one row of floats with many.
#pragma once

#include <cstdint>

namespace hyps::engine {

// y[i] = x . w[i], where w has `count` rows of `depth` floats. Which products are summed in which
// order depends on `depth` alone.
void dot_products(const float* x, const float* w, std::int64_t depth, std::int64_t count, float* y);

}  // namespace hyps::engine

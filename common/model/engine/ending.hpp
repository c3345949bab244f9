// What our own kernels do to a result before they write it.
#pragma once

#include <limits>

#include "common/model/engine/vector_math.hpp"

namespace hyps::engine {

// Below zero it is multiplied, then it is cut off.
struct Ending {
  float slope = 1;
  float least = -std::numeric_limits<float>::infinity();
  float most = std::numeric_limits<float>::infinity();
  bool is_swish = false;  // Swish replaces the steps above.
};

template <int lanes, int count>
HYPS_INLINE void finish(VectorOf<lanes> (&results)[count], const Ending& ending) {
  using V = VectorOf<lanes>;
  if (ending.is_swish) {
#pragma GCC unroll 4
    for (int i = 0; i < count; ++i) results[i] = swish(results[i]);
    return;
  }
  if (ending.slope != 1) {
#pragma GCC unroll 4
    for (int i = 0; i < count; ++i) {
      const V scaled = ending.slope * results[i];
      results[i] = if_less(results[i], V{}, scaled, results[i]);
    }
  }
  const V least = splat<V>(ending.least);
  const V most = splat<V>(ending.most);
#pragma GCC unroll 4
  for (int i = 0; i < count; ++i) {
    V result = results[i];
    result = if_less(result, least, least, result);
    results[i] = if_less(most, result, most, result);
  }
}

}  // namespace hyps::engine

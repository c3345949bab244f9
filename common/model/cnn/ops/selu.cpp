// Selu: gamma * Elu(x), with the constants that keep mean and variance.
#include <cmath>

#include "common/model/cnn/ops/support/pointwise.hpp"

namespace hyps::cnn::ops {

Operator selu() {
  return pointwise(
      {.type = "Selu"},
      [](double x, double alpha, double gamma) {
        return gamma * (x < 0 ? alpha * std::expm1(x) : x);
      },
      Real{"alpha", 1.67326319217681884765625F}, Real{"gamma", 1.05070102214813232421875F});
}

}  // namespace hyps::cnn::ops

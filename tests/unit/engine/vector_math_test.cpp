#include <gtest/gtest.h>

#include <cmath>

#include "common/model/engine/native/kernels.hpp"

namespace hyps::engine {
namespace {

using Function = cnn::UnaryKernel::Function;

float apply(Function function, float x) {
  post_op_loop({PostOp::Kind::unary, {function, 0, 0}, {}})
      .body({.data = {&x, &x}, .step = {1, 1}});
  return x;
}

TEST(Sigmoid, HasASmallRelativeError) {
  double worst = 0;
  for (int i = -20'000; i <= 20'000; ++i) {
    const float x = static_cast<float>(i) / 1000;
    worst = std::max(worst, std::abs(apply(Function::sigmoid, x) * (1 + std::exp(-double{x})) - 1));
  }
  EXPECT_LT(worst, 2e-6);
}

TEST(Sigmoid, SaturatesAndPropagatesNan) {
  EXPECT_EQ(apply(Function::sigmoid, 0), 0.5F);
  EXPECT_EQ(apply(Function::sigmoid, INFINITY), 1);
  EXPECT_NEAR(apply(Function::sigmoid, -INFINITY), 0, 1e-30);
  EXPECT_EQ(apply(Function::swish, 3e38F), 3e38F);
  EXPECT_TRUE(std::isnan(apply(Function::sigmoid, NAN)));
}

}  // namespace
}  // namespace hyps::engine

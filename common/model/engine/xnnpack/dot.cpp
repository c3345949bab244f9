#include "common/model/engine/xnnpack/dot.hpp"

namespace hyps::engine {
namespace {

// Four floats anywhere in memory; the compiler makes instructions of them on every machine.
using Lanes [[gnu::vector_size(16), gnu::aligned(4)]] = float;

Lanes lanes_at(const float* floats) { return *reinterpret_cast<const Lanes*>(floats); }

float sum_of(const Lanes& sums) { return (sums[0] + sums[1]) + (sums[2] + sums[3]); }

float rest_of(const float* x, const float* w, std::int64_t count) {
  float sum = 0;
  for (std::int64_t i = 0; i < count; ++i) sum += x[i] * w[i];
  return sum;
}

// So much of a row is one pass of the loop, which GCC unrolls.
constexpr std::int64_t kPass = 32;

// Four rows at a time, so that x is read once for them. Variables of their own instead of arrays:
// GCC 12 keeps those in registers. Two sums a row, so that one need not wait for the other.
void four_products(const float* x, const float* w0, std::int64_t depth, float* y) {
  const float* w1 = w0 + depth;
  const float* w2 = w1 + depth;
  const float* w3 = w2 + depth;
  Lanes a0{};
  Lanes a1{};
  Lanes a2{};
  Lanes a3{};
  Lanes b0{};
  Lanes b1{};
  Lanes b2{};
  Lanes b3{};
#pragma GCC unroll 2
  for (const float* end = x + depth / kPass * kPass; x != end; x += kPass) {
#pragma GCC unroll 4
    for (std::int64_t i = 0; i < kPass; i += 8) {
      const auto a = lanes_at(x + i);
      const auto b = lanes_at(x + i + 4);
      a0 += a * lanes_at(w0 + i);
      b0 += b * lanes_at(w0 + i + 4);
      a1 += a * lanes_at(w1 + i);
      b1 += b * lanes_at(w1 + i + 4);
      a2 += a * lanes_at(w2 + i);
      b2 += b * lanes_at(w2 + i + 4);
      a3 += a * lanes_at(w3 + i);
      b3 += b * lanes_at(w3 + i + 4);
    }
    w0 += kPass;
    w1 += kPass;
    w2 += kPass;
    w3 += kPass;
  }
  const auto rest = depth % kPass;
  y[0] = sum_of(a0 + b0) + rest_of(x, w0, rest);
  y[1] = sum_of(a1 + b1) + rest_of(x, w1, rest);
  y[2] = sum_of(a2 + b2) + rest_of(x, w2, rest);
  y[3] = sum_of(a3 + b3) + rest_of(x, w3, rest);
}

float one_product(const float* x, const float* w, std::int64_t depth) {
  Lanes a{};
  Lanes b{};
  const auto whole = depth / kPass * kPass;
  for (std::int64_t i = 0; i < whole; i += 8) {
    a += lanes_at(x + i) * lanes_at(w + i);
    b += lanes_at(x + i + 4) * lanes_at(w + i + 4);
  }
  return sum_of(a + b) + rest_of(x + whole, w + whole, depth - whole);
}

}  // namespace

void dot_products(const float* x, const float* w, std::int64_t depth, std::int64_t count,
                  float* y) {
  std::int64_t i = 0;
  for (; i + 4 <= count; i += 4) four_products(x, w + i * depth, depth, y + i);
  for (; i < count; ++i) y[i] = one_product(x, w + i * depth, depth);
}

}  // namespace hyps::engine

// Flips random bits in an executable's loaded weights, one at a time.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>

#include "common/base/random.hpp"
#include "common/model/engine/engine.hpp"
#include "services/worker/corruption.hpp"

namespace hyps::worker::testing {

inline std::size_t bytes_of(const engine::WeightList& weights) {
  std::size_t bytes = 0;
  for (const engine::LoadedWeights& one : weights) bytes += one.bytes.size();
  return bytes;
}

// Expects that the check finds every flip. Returns how many of them have changed the output.
inline int count_harmful_flips(engine::Executable& executable, const cnn::Tensor& input,
                               int flips) {
  const auto output = [&] {
    const auto outputs = executable.run({input});
    return outputs ? outputs->front().data : Blob();
  };
  const Blob right = output();
  engine::WeightList weights;
  executable.list_weights(weights);
  const auto has_changed = [&] {
    return std::ranges::any_of(weights, &engine::LoadedWeights::has_changed);
  };
  const std::uint64_t bits = 8 * bytes_of(weights);
  if (bits == 0) return 0;
  Random random(1);
  int harmful = 0;
  for (int i = 0; i < flips; ++i) {
    EXPECT_FALSE(has_changed());
    const std::uint64_t bit = random.below(bits);
    flip_bit(weights, bit);
    EXPECT_TRUE(has_changed()) << "bit " << bit;
    harmful += output() != right ? 1 : 0;
    flip_bit(weights, bit);
  }
  return harmful;
}

}  // namespace hyps::worker::testing

// Weights that stay in memory, where a bit can flip (README.md, "Checking loaded weights").
#pragma once

#include <span>
#include <vector>

#include "common/base/digest.hpp"

namespace hyps::engine {

struct LoadedWeights {
  std::span<const std::byte> bytes;
  Digest digest;  // It is from the time when the bytes were loaded.

  static LoadedWeights of(std::span<const std::byte> bytes) { return {bytes, digest_of(bytes)}; }
  [[nodiscard]] bool has_changed() const { return digest_of(bytes) != digest; }
};
using WeightList = std::vector<LoadedWeights>;

}  // namespace hyps::engine

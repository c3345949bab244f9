// A dense convolution for AVX2 and AVX-512, computed in tiles of a few pixels and outputs. Each
// result is the same sum in the same order, however the work is divided. Pure.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <vector>

#include "common/model/cnn/kernel.hpp"
#include "common/model/cnn/operator.hpp"
#include "common/model/engine/ending.hpp"
#include "common/model/engine/map_view.hpp"
#include "common/model/engine/pool.hpp"

namespace hyps::engine::direct {

struct Form {
  cnn::Window window;
  MapView x;
  MapView y;
  std::optional<Ending> ending = {};
};

// Finished sums: `rows` runs of `length` floats, from `offset` floats into the output.
struct Region {
  std::int64_t offset = 0;
  std::int64_t rows = 0;
  std::int64_t length = 0;
  std::int64_t next_row = 0;
};

class Convolution {
 public:
  // Called for each region of the output while it is in the cache, possibly on several threads.
  // It may be empty.
  using Finish = std::function<void(const Region&)>;

  // Whether AVX2 is this processor's widest instruction set. This then beats oneDNN at all sizes.
  static bool is_preferred();

  explicit Convolution(Form form);

  [[nodiscard]] std::int64_t packed_floats() const {
    return depth_ * form_.y.blocks * block_ * block_;
  }
  // Reorders [output][input][tap] and pads both channel counts to whole blocks.
  [[nodiscard]] std::vector<float> packed(std::span<const float> weights,
                                          std::int64_t outputs) const;

  void run(const ConvMemory& memory, const Finish& finish, Pool& pool) const;

 private:
  void compute(const ConvMemory& memory, std::int64_t image, cnn::Range pixels, cnn::Range blocks,
               const Finish& finish) const;

  Form form_;
  std::int64_t block_;  // Channels that are adjacent in memory, and fill the widest vector.
  std::int64_t tile_blocks_;
  std::int64_t taps_;
  std::int64_t depth_;  // The length of a sum, in blocks: all input blocks of each tap in turn.
  std::vector<cnn::Range> slices_;  // These divide the depth.
  std::vector<cnn::Range> runs_;    // These divide the output pixels.
  std::vector<cnn::Range> groups_;  // These divide the output blocks.
};

}  // namespace hyps::engine::direct

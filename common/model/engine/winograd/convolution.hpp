// A 3x3 convolution by Winograd's F(4x4, 3x3), on maps whose channels lie together.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "common/model/engine/map_view.hpp"
#include "common/model/engine/pool.hpp"
#include "common/model/engine/winograd/kernels.hpp"

namespace hyps::engine::winograd {

struct Form {
  std::int64_t inputs = 1;
  std::int64_t outputs = 1;
  std::int64_t pad_above = 0;
  std::int64_t pad_left = 0;
  MapView x;
  MapView residual;  // where there is one
  MapView y;
  Ending ending;
  // The weights are packed as int8 levels, and the padded bias is followed by their scales: those
  // of each group of columns, once for each of the nine taps.
  bool has_int8_weights = false;
};

// A piece is some tiles for some outputs. It turns the windows and the weights that it needs
// itself, each a twelfth of its time: turned once for all, windows take twice the map's memory and
// weights four times theirs, and a Raspberry Pi would wait for that memory.
class Convolution {
 public:
  // Whether the kernels can read and write such maps, and take fewer instructions than the plain
  // sum.
  static bool pays(const Form& form);

  // Whether each output, whose weights are [input][3][3], loses no more than 1e-5 of its results
  // on maps that hardly vary. An output that does in a layer does in every slice of it.
  static bool is_precise(std::span<const float> weights, std::int64_t inputs);

  // REQUIRES: pays.
  explicit Convolution(const Form& form);

  // [output][input][3][3] as run() takes them; inputs and outputs are padded with zeros.
  static std::vector<float> packed(std::span<const float> weights, std::int64_t inputs,
                                   std::int64_t padded_inputs);
  static std::int64_t padded(std::int64_t outputs);
  [[nodiscard]] std::size_t scratch_bytes(int lanes) const;

  void run(const ConvMemory& memory, Pool& pool) const;

 private:
  struct Piece;
  [[nodiscard]] std::int64_t own_floats() const;
  void compute(const Piece& piece, float* own) const;
  const float* widened(const ConvMemory& memory, std::int64_t output, std::int64_t channel,
                       float* to) const;
  void turn_window(const Piece& piece, std::int64_t tile, std::int64_t channel, float* to) const;
  void write_tile(const Piece& piece, std::int64_t tile, std::int64_t output,
                  const float* products) const;

  const Form form_;
  const std::int64_t tiles_wide_;
  const std::int64_t tiles_;     // of an image
  const std::int64_t in_piece_;  // tiles
};

}  // namespace hyps::engine::winograd

// Multiplies rows of unsigned 8-bit levels by a panel of int8 weights, to 32-bit sums.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>

#include "common/model/engine/executor/builder.hpp"

namespace hyps::engine {

class Multiplier {
 public:
  struct Sizes {
    std::int64_t rows = 0;
    std::int64_t depth = 0;
    std::int64_t columns = 0;
  };
  virtual ~Multiplier() = default;

  [[nodiscard]] virtual std::size_t packed_bytes() const = 0;
  [[nodiscard]] virtual std::size_t scratch_bytes() const = 0;
  // `weights` has one column after another.
  virtual void pack(std::span<const std::int8_t> weights, std::byte* to) const = 0;
  // The rows and the sums have no gaps. Different lanes may call it at once.
  virtual void multiply(const std::byte* rows, const std::byte* packed, std::int32_t* sums,
                        std::byte* scratch, int lane) = 0;
};

// Writes int8 weights in the layout that a oneDNN primitive has chosen.
void reorder_weights(const dnnl::engine& engine, std::span<const std::int8_t> weights,
                     const Desc& plain, std::byte* to, const Desc& packed);
// Tells the next constants apart from the same weights in another layout.
void qualify_by_layout(Builder& builder, const Desc& packed);

// Without dot-product instructions, oneDNN adds each pair of products in 16 bits.
bool has_dot_products();
std::unique_ptr<Multiplier> onednn_multiplier(Builder& builder, const Multiplier::Sizes& sizes);
// Widens both operands to floats. It serves where no library has an integer kernel with these sums.
std::unique_ptr<Multiplier> float_multiplier(const Multiplier::Sizes& sizes);

}  // namespace hyps::engine

// The arithmetic of a resize, on the rows that a Resizer holds. It uses only integers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <vector>

#include "common/vision/image/taps.hpp"

namespace hyps::image {

class RowFilter {
 public:
  virtual ~RowFilter() = default;

  [[nodiscard]] virtual std::size_t held_row_bytes() const = 0;
  [[nodiscard]] virtual std::size_t scratch_bytes() const = 0;
  // Converts a source row to the form in which it is held.
  virtual void hold(const std::uint8_t* row, std::uint8_t* held) = 0;
  // Makes a row of the result from held rows, each of which has a weight.
  virtual void combine(std::span<const std::uint8_t* const> rows,
                       std::span<const std::int32_t> weights, std::uint8_t* target) = 0;
};

// `first` is the direction that is resized first. REQUIRES: there is at least one column.
std::unique_ptr<RowFilter> make_convolution(const std::vector<Taps>& columns, std::size_t channels,
                                            Direction first);
std::unique_ptr<RowFilter> make_interpolation(const std::vector<Taps>& columns,
                                              std::int64_t source_width, std::size_t channels,
                                              Direction first);

// Compiles `body` for AVX2 too, because SSE2 cannot multiply 32-bit integers.
#if defined(__x86_64__)
template <typename Body>
[[gnu::target("avx2"), gnu::flatten]] void run_with_avx2(const Body& body) {
  body();
}
#endif
template <typename Body>
void vectorised(const Body& body) {
#if defined(__x86_64__)
  if (__builtin_cpu_supports("avx2")) return run_with_avx2(body);
#endif
  body();
}

}  // namespace hyps::image

// Reads the integers of image files.
#pragma once

#include <cstdint>
#include <string_view>

namespace hyps::image {

enum class Order { big, little };

// The unsigned integer of `size` bytes at `at`. Bytes beyond the end count as 0.
template <typename Integer = std::uint32_t>
Integer number_at(std::string_view bytes, std::uint64_t at, unsigned size, Order order) {
  Integer value = 0;
  for (unsigned k = 0; k < size; ++k) {
    const std::uint64_t next = at + (order == Order::big ? k : size - 1 - k);
    const char byte = next < bytes.size() ? bytes[static_cast<std::size_t>(next)] : '\0';
    value = value << 8U | static_cast<std::uint8_t>(byte);
  }
  return value;
}

// One of a row of samples of up to 16 bits, which are packed with their highest bit first.
inline std::uint16_t packed_sample(std::string_view row, std::uint64_t index, unsigned bits) {
  const std::uint64_t first = index * bits;
  const std::uint32_t window = number_at(row, first / 8, 3, Order::big);
  return static_cast<std::uint16_t>(window >> (24 - first % 8 - bits) & ((1U << bits) - 1));
}

}  // namespace hyps::image

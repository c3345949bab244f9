// Reads the integers of file headers.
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

}  // namespace hyps::image

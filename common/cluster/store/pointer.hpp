// Says where a value is that the main store does not hold itself (README.md, "Tiers").
#pragma once

#include <charconv>
#include <cstdint>
#include <string>
#include <string_view>

#include "common/base/digest.hpp"

namespace hyps::store {

struct Pointer {
  enum class Tier : char { recent = 'r', image = 'i', lost = 'x' };

  Tier tier = Tier::lost;
  std::uint64_t id = 0;
  Digest digest{};  // Only an image has one.

  bool operator==(const Pointer&) const = default;
};

inline std::string encode(const Pointer& pointer) {
  const std::string text = static_cast<char>(pointer.tier) + std::to_string(pointer.id);
  return pointer.tier == Pointer::Tier::image ? text + " " + pointer.digest.hex() : text;
}

inline Pointer decode_pointer(std::string_view text) {
  Pointer pointer;
  if (text.empty()) return pointer;
  if (text[0] == 'r' || text[0] == 'i') pointer.tier = static_cast<Pointer::Tier>(text[0]);
  std::from_chars(text.data() + 1, text.data() + text.size(), pointer.id);
  pointer.digest = Digest::from_hex(text.substr(text.find(' ') + 1)).value_or(Digest());
  return pointer;
}

}  // namespace hyps::store

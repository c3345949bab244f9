#include "common/base/printable.hpp"

#include <algorithm>
#include <array>
#include <cstdint>

namespace hyps {

namespace {

// A UTF-8 sequence by its first byte: its length, and the least code point it may stand for.
struct Lead {
  unsigned mask, bits, length;
  std::uint32_t least;
};
constexpr std::array<Lead, 4> leads{
    {{0x80, 0x00, 1, 0}, {0xe0, 0xc0, 2, 0x80}, {0xf0, 0xe0, 3, 0x800}, {0xf8, 0xf0, 4, 0x10000}}};

bool is_allowed(std::uint32_t code) {
  const bool control = code < 0x20 || (code >= 0x7f && code < 0xa0);
  const bool surrogate = code >= 0xd800 && code < 0xe000;
  return !control && !surrogate && code <= 0x10ffff;
}

// The bytes of the character `text` starts with; 0 if there is none that is allowed.
std::size_t character_length(std::string_view text) {
  const auto first = static_cast<unsigned char>(text.front());
  for (const Lead& lead : leads) {
    if ((first & lead.mask) != lead.bits) continue;
    if (text.size() < lead.length) return 0;
    std::uint32_t code = first & ~lead.mask;
    for (std::size_t i = 1; i < lead.length; ++i) {
      const auto next = static_cast<unsigned char>(text[i]);
      if ((next & 0xc0U) != 0x80U) return 0;
      code = (code << 6U) | (next & 0x3fU);
    }
    return code >= lead.least && is_allowed(code) ? lead.length : 0;
  }
  return 0;
}

}  // namespace

std::string printable(std::string_view text, std::string_view kept) {
  constexpr std::string_view kHexDigits = "0123456789abcdef";
  std::string result;
  while (!text.empty()) {
    const bool is_kept = kept.find(text.front()) != std::string_view::npos;
    const std::size_t length = is_kept ? 1 : character_length(text);
    if (length > 0) {
      result += text.substr(0, length);
    } else {
      const auto byte = static_cast<unsigned char>(text.front());
      result += {'\\', 'x', kHexDigits[byte >> 4U], kHexDigits[byte & 0xfU]};
    }
    text.remove_prefix(std::max<std::size_t>(length, 1));
  }
  return result;
}

}  // namespace hyps

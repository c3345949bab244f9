#include "common/plan/partition/printable.hpp"

namespace hyps::partition {

namespace {

constexpr std::size_t kMaxNameBytes = 1024;

// Bytes of the UTF-8 character at `at`; 0 if there is none or it is a control character.
std::size_t character_length(const std::string& text, std::size_t at) {
  const auto byte = [&](std::size_t i) -> unsigned {
    return at + i < text.size() ? static_cast<unsigned char>(text[at + i]) : 0U;
  };
  const unsigned first = byte(0);
  if (first < 0x80U) return first >= 0x20U && first != 0x7fU ? 1 : 0;
  if (first < 0xc2U || first > 0xf4U) return 0;
  const std::size_t length = first >= 0xf0U ? 4 : first >= 0xe0U ? 3 : 2;
  for (std::size_t i = 1; i < length; ++i) {
    if ((byte(i) & 0xc0U) != 0x80U) return 0;
  }
  const bool overlong = (first == 0xe0U && byte(1) < 0xa0U) || (first == 0xf0U && byte(1) < 0x90U);
  const bool no_character =
      (first == 0xedU && byte(1) > 0x9fU) || (first == 0xf4U && byte(1) > 0x8fU);
  return overlong || no_character ? 0 : length;
}

}  // namespace

bool is_printable(const std::string& text) {
  if (text.empty() || text.size() > kMaxNameBytes) return false;
  std::size_t at = 0;
  while (at < text.size()) {
    const std::size_t length = character_length(text, at);
    if (length == 0) return false;
    at += length;
  }
  return true;
}

std::string made_printable(const std::string& text) {
  if (is_printable(text)) return text;
  std::string clean = text.substr(0, kMaxNameBytes);
  for (char& c : clean) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte < 0x20U || byte >= 0x7fU) c = '?';
  }
  return clean;
}

}  // namespace hyps::partition

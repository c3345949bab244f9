#include "common/vision/webhook/header_text.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace hyps::webhook {

std::string header_text(std::string_view text) {
  // A server trims spaces, and decodes a word that begins with "=?" wherever it stands.
  const bool is_plain = std::ranges::all_of(text, [](char c) { return c >= ' ' && c <= '~'; }) &&
                        !text.starts_with(' ') && !text.ends_with(' ') &&
                        text.find("=?") == std::string_view::npos;
  if (is_plain) return std::string(text);
  std::string encoded = "=?UTF-8?Q?";
  for (const char c : text) encoded += fmt::format("={:02X}", static_cast<unsigned char>(c));
  return encoded + "?=";
}

}  // namespace hyps::webhook

#include "common/base/utf8.hpp"

#include <utf8proc.h>

#include <iterator>

namespace hyps {
namespace {

std::size_t take_columns(std::string_view& text) {
  const std::optional<char32_t> code = take_code_point(text);
  return code ? static_cast<std::size_t>(utf8proc_charwidth(static_cast<int>(*code))) : 1;
}

}  // namespace

std::optional<char32_t> take_code_point(std::string_view& text) {
  utf8proc_int32_t code = 0;
  const auto length = utf8proc_iterate(reinterpret_cast<const utf8proc_uint8_t*>(text.data()),
                                       std::ssize(text), &code);
  text.remove_prefix(length > 0 ? static_cast<std::size_t>(length) : 1);
  return length > 0 ? std::optional(static_cast<char32_t>(code)) : std::nullopt;
}

std::size_t valid_utf8_length(std::string_view text) {
  for (std::string_view rest = text; !rest.empty();) {
    if (!take_code_point(rest)) return text.size() - rest.size() - 1;
  }
  return text.size();
}

std::size_t displayed_width(std::string_view text) {
  std::size_t width = 0;
  while (!text.empty()) width += take_columns(text);
  return width;
}

std::string_view cut_to_width(std::string_view text, std::size_t columns) {
  std::size_t width = 0;
  for (std::string_view rest = text; !rest.empty();) {
    const std::size_t length = text.size() - rest.size();
    width += take_columns(rest);
    if (width > columns) return text.substr(0, length);
  }
  return text;
}

}  // namespace hyps

#include "common/base/printable.hpp"

#include "common/base/encoding.hpp"
#include "common/base/utf8.hpp"

namespace hyps {

std::string printable(std::string_view text, std::string_view kept) {
  std::string result;
  while (!text.empty()) {
    std::string_view bytes = text;
    const char32_t code = take_code_point(text).value_or(0);
    bytes.remove_suffix(text.size());
    const bool is_control = code < 0x20 || (code >= 0x7f && code < 0xa0);
    if (!is_control || kept.find(bytes) != std::string_view::npos) {
      result += bytes;
    } else if (code >= 0x7f) {
      // JSON leaves these unescaped, and stays valid with this form.
      result += "\\u00" + to_hex(bytes.substr(bytes.size() - 1));
    } else {
      for (const char& byte : bytes) result += "\\x" + to_hex(std::string_view(&byte, 1));
    }
  }
  return result;
}

}  // namespace hyps

// Text in a printed command.
#pragma once

#include <algorithm>
#include <boost/algorithm/string/replace.hpp>
#include <cctype>
#include <string>
#include <string_view>

#include "common/base/encoding.hpp"
#include "common/base/printable.hpp"

namespace hyps {

// A POSIX shell reads the result as one word with exactly this text.
inline std::string shell_word(const std::string& text) {
  const auto is_plain = [](unsigned char letter) {
    return std::isalnum(letter) != 0 ||
           std::string_view("_./:@%+,-").find(static_cast<char>(letter)) != std::string::npos;
  };
  if (!text.empty() && std::ranges::all_of(text, is_plain)) return text;
  using boost::algorithm::replace_all_copy;
  if (printable(text) == text) return "'" + replace_all_copy(text, "'", R"('\'')") + "'";
  // A terminal neither shows control characters nor lets them be pasted.
  std::string escaped = "$'";
  for (const char& letter : text) {
    escaped += is_plain(static_cast<unsigned char>(letter)) ? std::string(1, letter)
                                                            : "\\x" + to_hex({&letter, 1});
  }
  return escaped + "'";
}

}  // namespace hyps

// Text in a printed command.
#pragma once

#include <algorithm>
#include <boost/algorithm/string/replace.hpp>
#include <cctype>
#include <string>
#include <string_view>

namespace hyps::cli {

// A POSIX shell reads the result as one word with exactly this text.
inline std::string shell_word(const std::string& text) {
  const auto is_plain = [](unsigned char letter) {
    return std::isalnum(letter) != 0 ||
           std::string_view("_./:@%+,-").find(static_cast<char>(letter)) != std::string::npos;
  };
  if (!text.empty() && std::ranges::all_of(text, is_plain)) return text;
  return "'" + boost::algorithm::replace_all_copy(text, "'", R"('\'')") + "'";
}

}  // namespace hyps::cli

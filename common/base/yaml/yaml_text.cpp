#include "common/base/yaml/yaml_text.hpp"

#include <algorithm>
#include <array>
#include <boost/algorithm/string/replace.hpp>
#include <cctype>
#include <nlohmann/json.hpp>
#include <string_view>

#include "common/base/json_text.hpp"
#include "common/base/printable.hpp"
#include "common/base/text.hpp"

namespace hyps {

std::string yaml_quoted(const std::string& text) {
  std::string quoted = printable(dump(text));
  // Readers take these for spaces, line breaks or a byte order mark.
  for (const char* letter : {"\u00a0", "\u2028", "\u2029", "\ufeff"}) {
    boost::replace_all(quoted, letter, nlohmann::json(letter).dump(-1, ' ', true).substr(1, 6));
  }
  return quoted;
}

std::string yaml_text(const std::string& text) {
  constexpr std::array kKeywords{"y", "n", "yes", "no", "on", "off", "true", "false", "null"};
  const auto is_plain = [](unsigned char letter) {
    return std::isalnum(letter) != 0 ||
           std::string_view(" _./:@-").find(static_cast<char>(letter)) != std::string::npos;
  };
  const bool is_word = (std::isalpha(static_cast<unsigned char>(text[0])) != 0 || text[0] == '/') &&
                       std::ranges::all_of(text, is_plain) && !text.ends_with(' ') &&
                       !text.ends_with(':') && text.find(": ") == std::string::npos &&
                       std::ranges::count(kKeywords, lower_case(text)) == 0;
  return is_word ? text : yaml_quoted(text);
}

}  // namespace hyps

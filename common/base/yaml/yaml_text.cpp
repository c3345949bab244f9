#include "common/base/yaml/yaml_text.hpp"

#include <algorithm>
#include <array>
#include <boost/algorithm/string/replace.hpp>
#include <nlohmann/json.hpp>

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
  constexpr std::array kKeywords{"y",    "n",     "yes",  "no", "on", "off",
                                 "true", "false", "null", "~",  "=",  "<<"};
  constexpr auto kNone = std::string::npos;
  const std::string lower = lower_case(text);
  const auto has = [&](const char* part) { return text.find(part) != kNone; };
  const bool is_points = has(",") && has(" ");
  const bool may_be_number_or_date =
      lower.find_first_of("0123456789+.") == 0 && !is_points &&
      lower.find_first_not_of("0123456789abcdefinotxz_.,:+- ") == kNone;
  const bool has_syntax = text.find_first_of("-?:,[]{}#&*!|>'%@` ") == 0 || has(": ") ||
                          has(" #") || text.ends_with(' ') || text.ends_with(':');
  std::string quoted = yaml_quoted(text);
  const bool has_escape = quoted != '"' + text + '"';
  if (text.empty() || has_escape || has_syntax || may_be_number_or_date ||
      std::ranges::count(kKeywords, lower) > 0)
    return quoted;
  return text;
}

}  // namespace hyps

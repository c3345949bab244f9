#include "common/base/yaml_spaces.hpp"

namespace hyps {

std::string with_plain_spaces(std::string_view yaml) {
  constexpr std::string_view kNonBreaking = "\xc2\xa0";
  std::string plain;
  bool in_value = false;  // The key's colon has passed.
  bool in_list = false;
  char quote = 0;
  for (bool at_separator = true; !yaml.empty();) {
    if (at_separator && yaml.starts_with(kNonBreaking)) {
      plain += ' ';
      yaml.remove_prefix(kNonBreaking.size());
      continue;
    }
    const char c = yaml.front();
    yaml.remove_prefix(1);
    plain += c;
    if (c == '\n') {
      in_value = in_list = false;
      quote = 0;
      at_separator = true;
    } else if (quote != 0) {
      if (c == quote) quote = 0;
    } else if (at_separator && (c == '"' || c == '\'')) {
      quote = c;
      at_separator = false;
    } else {
      in_list |= at_separator && c == '[';
      const bool ends_key = !in_value && c == ':';
      const bool continues = at_separator && (c == ' ' || c == '[' || (c == '-' && !in_value));
      at_separator = ends_key || continues || (in_list && c == ',');
      in_value |= ends_key;
    }
  }
  return plain;
}

}  // namespace hyps

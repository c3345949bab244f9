#include "common/base/yaml_spaces.hpp"

namespace hyps {
namespace {

constexpr std::string_view kNonBreaking = "\xc2\xa0";

// Removes the leading spaces of both kinds, and returns their number.
std::size_t skip_spaces(std::string_view& text) {
  std::size_t count = 0;
  for (; text.starts_with(' ') || text.starts_with(kNonBreaking); ++count) {
    text.remove_prefix(text.front() == ' ' ? 1 : kNonBreaking.size());
  }
  return count;
}

// Whether a key or a value without quotes ends where `rest` begins.
bool ends_scalar(std::string_view rest, bool in_value, bool in_list) {
  const char c = rest.empty() ? '\n' : rest.front();
  return c == '\n' || c == '\r' || c == '#' || (c == ':' && !in_value) ||
         (in_list && (c == ',' || c == ']'));
}

}  // namespace

std::string with_plain_spaces(std::string_view yaml) {
  std::string plain;
  bool in_value = false;  // The key's colon has passed.
  bool in_list = false;
  char quote = 0;
  for (bool at_separator = true; !yaml.empty();) {
    if (quote == 0 && yaml.starts_with(kNonBreaking)) {
      const std::string_view start = yaml;
      const std::size_t count = skip_spaces(yaml);
      if (at_separator || ends_scalar(yaml, in_value, in_list)) {
        plain.append(count, ' ');
      } else {
        plain += start.substr(0, start.size() - yaml.size());
      }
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

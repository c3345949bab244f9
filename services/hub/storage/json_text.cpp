#include "services/hub/storage/json_text.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <nlohmann/json.hpp>

namespace hyps::hub {

namespace {

bool is_plain(char c) { return c >= ' ' && c <= '~'; }

}  // namespace

void JsonText::separate() {
  const bool is_first = text_.empty() || text_.back() == '{' || text_.back() == '[';
  if (!is_first && text_.back() != ':') text_ += ',';
}

JsonText& JsonText::raw(std::string_view text) {
  separate();
  text_ += text;
  return *this;
}

JsonText& JsonText::key(std::string_view name) {
  add(name);
  text_ += ':';
  return *this;
}

JsonText& JsonText::add(std::string_view value) {
  if (!std::all_of(value.begin(), value.end(), is_plain)) {
    return raw(dump(value));
  }
  separate();
  text_ += '"';
  for (const char c : value) {
    if (c == '"' || c == '\\') text_ += '\\';
    text_ += c;
  }
  text_ += '"';
  return *this;
}

JsonText& JsonText::add(double value) {
  if (!std::isfinite(value)) return raw("null");
  std::array<char, 32> digits{};
  const auto end = std::to_chars(digits.data(), digits.data() + digits.size(), value).ptr;
  const std::string_view text(digits.data(), static_cast<std::size_t>(end - digits.data()));
  raw(text);
  if (text.find_first_of(".e") == std::string_view::npos) text_ += ".0";
  return *this;
}

std::string dump(const nlohmann::json& value) {
  return value.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

bool is_json_object(std::string_view text) {
  return text.starts_with('{') && nlohmann::json::accept(text);
}

}  // namespace hyps::hub

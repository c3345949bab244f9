#include "common/base/json_text.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "common/base/json_reader.hpp"

namespace hyps {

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

JsonText& JsonText::add(double value) { return raw(dump(value)); }

std::string dump(const nlohmann::json& value) {
  return value.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

bool is_json_object(std::string_view text) {
  nlohmann::json empty;
  const auto nothing = [](std::size_t /*depth*/, const std::string& /*key*/) { return false; };
  return text.starts_with('{') && read_json(text, empty, {.keeps = nothing}).ok();
}

}  // namespace hyps

#include "common/model/pretrained/config.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "common/base/printable.hpp"
#include "common/base/result.hpp"

namespace hyps::pretrained {
namespace {

constexpr int kMaxNumber = 1 << 16;

Error unimplemented(const std::string& key, const nlohmann::json& value) {
  const std::string text = value.is_structured() ? "…" : value.dump().substr(0, 80);
  return {ErrorKind::unsupported, fmt::format("hyps does not implement '{}: {}' of config.json",
                                              printable(key), printable(text))};
}

}  // namespace

const nlohmann::json* Config::find(const char* key) const {
  const auto found = values_.find(key);
  return found == values_.end() || found->is_null() ? nullptr : &*found;
}

void Config::refuse(const char* key) const {
  static const nlohmann::json kNull;
  const nlohmann::json* value = find(key);
  throw unimplemented(key, value != nullptr ? *value : kNull);
}

std::int64_t Config::count(const char* key, std::int64_t usual) const {
  const nlohmann::json* value = find(key);
  if (value == nullptr) return usual;
  if (!value->is_number_unsigned() || *value < 1 || *value > kMaxNumber) refuse(key);
  return value->get<std::int64_t>();
}

float Config::number(const char* key, float usual) const {
  const nlohmann::json* value = find(key);
  if (value == nullptr) return usual;
  if (!value->is_number() || *value < 0 || *value > kMaxNumber) refuse(key);
  return value->get<float>();
}

bool Config::flag(const char* key, bool usual) const {
  const nlohmann::json* value = find(key);
  if (value != nullptr && !value->is_boolean()) refuse(key);
  return value == nullptr ? usual : value->get<bool>();
}

std::string Config::text(const char* key, const std::string& usual) const {
  constexpr std::size_t kMaxLength = 100;
  const nlohmann::json* value = find(key);
  if (value == nullptr) return usual;
  if (!value->is_string() || value->get<std::string>().size() > kMaxLength) refuse(key);
  return value->get<std::string>();
}

std::string Config::choice(const char* key, const std::vector<std::string>& choices) const {
  std::string chosen = text(key, choices.front());
  if (std::ranges::count(choices, chosen) == 0) refuse(key);
  return chosen;
}

std::int64_t Config::heads(const char* key, std::int64_t usual, std::int64_t width) const {
  const std::int64_t number = count(key, usual);
  if (width % number != 0) refuse(key);
  return number;
}

Config Config::section(const char* key) const {
  static const nlohmann::json kEmpty = nlohmann::json::object();
  const nlohmann::json* value = find(key);
  return Config(value != nullptr ? *value : kEmpty);
}

void Config::require_empty(const char* key, const std::vector<std::string>& harmless) const {
  if (!has(key)) return;
  for (const auto& [name, value] : find(key)->items()) {
    if (std::ranges::count(harmless, name) == 0) throw unimplemented(key + ("." + name), value);
  }
}

void Config::require_last(const char* key, const std::vector<nlohmann::json>& choices) const {
  const nlohmann::json* list = find(key);
  if (list == nullptr) return;
  if (!list->is_array() || list->empty() || std::ranges::count(choices, list->back()) == 0)
    refuse(key);
}

}  // namespace hyps::pretrained

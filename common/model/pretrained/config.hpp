// The values of a config.json. Every function may throw an Error, which names the key.
#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

namespace hyps::pretrained {

// A key that is missing or null has the `usual` value, which is that of the original library.
class Config {
 public:
  explicit Config(const nlohmann::json& values) : values_(values) {}

  [[nodiscard]] bool has(const char* key) const { return find(key) != nullptr; }
  [[nodiscard]] std::int64_t count(const char* key, std::int64_t usual) const;
  [[nodiscard]] float number(const char* key, float usual) const;
  [[nodiscard]] bool flag(const char* key, bool usual) const;
  [[nodiscard]] std::string text(const char* key, const std::string& usual) const;
  // The first choice is the usual one.
  std::string choice(const char* key, const std::vector<std::string>& choices) const;
  // The number of attention heads, which must divide the width of a token.
  [[nodiscard]] std::int64_t heads(const char* key, std::int64_t usual, std::int64_t width) const;
  [[nodiscard]] Config section(const char* key) const;
  // Refuses a list or an object that has entries other than the harmless ones.
  void require_empty(const char* key, const std::vector<std::string>& harmless = {}) const;
  // Refuses a list that ends with none of the choices.
  void require_last(const char* key, const std::vector<nlohmann::json>& choices) const;
  [[noreturn]] void refuse(const char* key) const;

 private:
  [[nodiscard]] const nlohmann::json* find(const char* key) const;

  const nlohmann::json& values_;
};

}  // namespace hyps::pretrained

// JsonText: an object or array written as one line of JSON, as nlohmann writes it, but without a
// tree of values before: for what is written of every small job again and again. Pure.
#pragma once

#include <concepts>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace hyps {

class JsonText {
 public:
  JsonText& open(char bracket) {  // of a value, or of the whole
    separate();
    text_ += bracket;
    return *this;
  }
  JsonText& close(char bracket) {
    text_ += bracket;
    return *this;
  }
  JsonText& key(std::string_view name);  // its value comes next
  JsonText& add(std::string_view value);
  JsonText& add(const char* value) { return add(std::string_view(value)); }
  JsonText& add(double value);
  template <std::integral Number>
  JsonText& add(Number value) {
    return raw(std::to_string(value));
  }
  template <typename T>
  JsonText& add(const std::optional<T>& value) {
    return value ? add(*value) : raw("null");
  }
  JsonText& raw(std::string_view text);  // written already

  std::string take() { return std::move(text_); }

 private:
  void separate();

  std::string text_;
};

// One line of JSON; bytes that are no UTF-8 are replaced.
std::string dump(const nlohmann::json& json);
// It builds no tree of values, which would take many times the size of the text.
bool is_json_object(std::string_view text);

}  // namespace hyps

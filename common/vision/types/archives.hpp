// Reads and writes the types that codec.cpp describes. Only that file includes this one.
//
//     io(key, value, is_written)   A missing key leaves the default, and an empty optional has no
//     key. io.has(key, is_written)      Whether the key is in the text. io.keep(other) All
//     remaining keys. This comes last. io.require(keys), io.limit(key, count)   Checks of the text
//     that is read.
#pragma once

#include <nlohmann/json.hpp>
#include <utility>

#include "common/base/json_text.hpp"
#include "common/base/result.hpp"
#include "common/vision/types/image_result.hpp"

namespace hyps::codec {

struct WholePixels {  // Boxes whose corners are written as integers.
  Areas& boxes;
};
struct JsonTexts {  // A list whose items are not interpreted.
  std::optional<std::vector<std::string>>& items;
};

class JsonReader {
 public:
  using Json = nlohmann::json;
  struct Malformed {
    const char* key;
  };
  ImageResult::Kind kind = {};  // The kind of the result that is being read or written.

  JsonReader& operator()(const char* key, auto&& value, bool /*is_written*/ = true) {
    const auto found = object_->find(key);
    if (found == object_->end()) return *this;
    known_.emplace_back(key_ = key);
    read(*found, value);
    return *this;
  }
  bool has(const char* key, bool /*is_written*/) const { return object_->contains(key); }
  JsonReader& require(std::initializer_list<const char*> keys) {
    for (const char* key : keys) check(object_->contains(key_ = key));
    return *this;
  }
  JsonReader& limit(const char* key, std::size_t count) {
    check(!object_->contains(key_ = key) || object_->at(key).size() <= count);
    return *this;
  }
  void keep(OtherKeys& other) {
    if (known_.size() == object_->size()) return;
    for (const auto& [key, value] : object_->get_ref<const Json::object_t&>()) {
      if (std::ranges::count(known_, key) == 0) other.emplace_back(key, text_of(value));
    }
  }

  template <typename T>
  void read(const Json& json, T& value) {
    if constexpr (std::is_same_v<T, bool> || std::is_same_v<T, std::string>) {
      check(std::is_same_v<T, bool> ? json.is_boolean() : json.is_string());
      json.get_to(value);
    } else if constexpr (std::is_integral_v<T>) {
      check(json.is_number_unsigned()
                ? std::in_range<T>(json.get<std::uint64_t>())
                : json.is_number_integer() && std::in_range<T>(json.get<std::int64_t>()));
      json.get_to(value);
    } else {
      check(json.is_object() && json.size() <= kMaxKeys && depth_ < kMaxDepth);
      JsonReader inner;
      inner.object_ = &json;
      inner.depth_ = depth_ + 1;
      inner.kind = kind;
      describe(inner, value);
    }
  }
  void read(const Json& json, double& value) {
    check(json.is_number() || json.is_null());
    value = json.is_null() ? std::nan("") : json.get<double>();
  }
  void read(const Json& json, Point& point) { read_numbers(json, {&point.x, &point.y}); }
  void read(const Json& json, Box& box) {
    read_numbers(json, {&box.x1, &box.y1, &box.x2, &box.y2});
  }
  void read(const Json& json, Keypoint& point) {
    if (json.size() != 3) return read(json, point.at);
    read_numbers(json, {&point.at.x, &point.at.y, &point.confidence.emplace()});
  }
  void read(const Json& json, WholePixels& pixels) { read(json, pixels.boxes); }
  void read(const Json& json, JsonTexts& texts) {
    check(json.is_array());
    auto& items = texts.items.emplace();
    for (const Json& item : json) items.push_back(text_of(item));
  }
  template <typename T>
  void read(const Json& json, std::optional<T>& value) {
    if (!json.is_null()) read(json, value.emplace());
  }
  template <typename T>
  void read(const Json& json, std::vector<T>& values) {
    check(json.is_array());
    for (const Json& item : json) read(item, values.emplace_back());
  }
  template <typename T>
  void read(const Json& json, std::map<std::string, T>& values) {
    check(json.is_object() && json.size() <= kMaxKeys);
    for (const auto& [key, item] : json.get_ref<const Json::object_t&>()) read(item, values[key]);
  }

 private:
  static constexpr std::size_t kMaxKeys = 256;
  static constexpr int kMaxDepth = 64;  // Reading and writing recurse.

  void check(bool holds) const {
    if (!holds) throw Malformed{key_};
  }
  void read_numbers(const Json& json, std::initializer_list<double*> numbers) const {
    check(json.is_array() && json.size() == numbers.size());
    auto item = json.begin();
    for (double* number : numbers) {
      check(item->is_number());
      item++->get_to(*number);
    }
  }
  void check_depth(const Json& json, int depth) const {
    check(depth < kMaxDepth);
    if (!json.is_structured()) return;
    for (const Json& item : json) check_depth(item, depth + 1);
  }
  [[nodiscard]] std::string text_of(const Json& json) const {
    check_depth(json, 0);
    return dump(json);
  }

  const Json* object_ = nullptr;
  const char* key_ = nullptr;  // The latest, for errors.
  int depth_ = 0;
  std::vector<std::string_view> known_;
};

class JsonWriter {
 public:
  ImageResult::Kind kind = {};
  JsonText text;

  template <typename T>
  JsonWriter& operator()(const char* key, const T& value, bool is_written = true) {
    if constexpr (requires { value.has_value(); }) is_written = value.has_value();
    if (is_written) text.key(key);
    if (is_written) write(value);
    return *this;
  }
  static bool has(const char* /*key*/, bool is_written) { return is_written; }
  JsonWriter& require(std::initializer_list<const char*> /*keys*/) { return *this; }
  JsonWriter& limit(const char* /*key*/, std::size_t /*count*/) { return *this; }
  void keep(const OtherKeys& other) {
    for (const auto& [key, value] : other) text.key(key).raw(value);
  }

  template <typename T>
  void write(const T& value) {
    if constexpr (std::is_same_v<T, bool>) {
      text.raw(value ? "true" : "false");
    } else if constexpr (std::is_arithmetic_v<T> || std::is_same_v<T, std::string>) {
      text.add(value);
    } else {
      const ImageResult::Kind outer = kind;
      text.open('{');
      describe(*this, const_cast<T&>(value));  // Only a reader changes it.
      text.close('}');
      kind = outer;
    }
  }
  void write(const Point& point) { text.open('[').add(point.x).add(point.y).close(']'); }
  void write(const Box& b) { text.open('[').add(b.x1).add(b.y1).add(b.x2).add(b.y2).close(']'); }
  void write(const Keypoint& point) {
    text.open('[').add(point.at.x).add(point.at.y);
    if (point.confidence) text.add(*point.confidence);
    text.close(']');
  }
  void write(const WholePixels& pixels) {
    text.open('[');
    for (const auto& [x1, y1, x2, y2] : pixels.boxes) {
      write(std::vector{std::lround(x1), std::lround(y1), std::lround(x2), std::lround(y2)});
    }
    text.close(']');
  }
  void write(const JsonTexts& texts) {
    text.open('[');
    for (const std::string& item : *texts.items) text.raw(item);
    text.close(']');
  }
  template <typename T>
  void write(const std::optional<T>& value) {
    value ? write(*value) : void(text.raw("null"));
  }
  template <typename T>
  void write(const std::vector<T>& values) {
    text.open('[');
    for (const T& value : values) write(value);
    text.close(']');
  }
  template <typename T>
  void write(const std::map<std::string, T>& values) {
    text.open('{');
    for (const auto& [key, value] : values) {
      text.key(key);
      write(value);
    }
    text.close('}');
  }
};

template <typename T>
Result<T> read(const nlohmann::json& json, const std::string& what) try {
  T value;
  JsonReader().read(json, value);
  return value;
} catch (const JsonReader::Malformed& malformed) {
  if (malformed.key == nullptr) return invalid("this is not a " + what);
  return invalid("the " + what + " has no valid '" + malformed.key + "'");
}

std::string write(const auto& value) {
  JsonWriter writer;
  writer.write(value);
  return writer.text.take();
}

}  // namespace hyps::codec

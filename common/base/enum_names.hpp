// Enums that are spelled as words in JSON, in records and in frames.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <nlohmann/json_fwd.hpp>
#include <stdexcept>
#include <string>
#include <string_view>

namespace hyps {

// Beside such an enum, `enum_names` returns the words for its values, in their order. The first
// value also stands for any word that a later release may add to its JSON.
template <typename Enum>
concept NamedEnum = requires(Enum value) {
  enum_names(value);
};

template <NamedEnum Enum>
const char* enum_name(Enum value) {
  return enum_names(value).at(static_cast<std::size_t>(value));
}

template <NamedEnum Enum>
Enum enum_named(std::string_view name) {
  constexpr auto kNames = enum_names(Enum());
  for (std::size_t i = 0; i < kNames.size(); ++i) {
    if (name == kNames.at(i)) return static_cast<Enum>(i);
  }
  return Enum();
}

// Makes cereal archive an enum as its word. An unknown word makes the frame malformed, so a new one
// raises the protocol's version.
template <NamedEnum Enum>
struct ByName {
  explicit ByName(Enum& member) : value(member) {}

  void save(auto& archive) const { archive(std::string(enum_name(value))); }
  void load(auto& archive) {
    std::string name;
    archive(name);
    value = enum_named<Enum>(name);
    if (name != enum_name(value)) throw std::invalid_argument("a state or code is unknown");
  }

  Enum& value;
};

}  // namespace hyps

template <hyps::NamedEnum Enum>
struct nlohmann::adl_serializer<Enum, void> {
  static void to_json(auto& json, Enum value) { json = hyps::enum_name(value); }
  static void from_json(const auto& json, Enum& value) {
    value = hyps::enum_named<Enum>(json.template get<std::string>());
  }
};

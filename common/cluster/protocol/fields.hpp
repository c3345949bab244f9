// What every struct in a message needs.
#pragma once

// Lists the members in the order in which they travel, and makes the struct comparable.
// NOLINTBEGIN(bugprone-macro-parentheses): the arguments are a type and a list.
#define HYPS_FIELDS(Type, ...)                  \
  bool operator==(const Type&) const = default; \
  template <typename Archive>                   \
  void serialize(Archive& archive) {            \
    archive(__VA_ARGS__);                       \
  }
// NOLINTEND(bugprone-macro-parentheses)

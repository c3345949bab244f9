// A variant of many types is slow to compile. A struct that derives from one uses these macros, so
// that only one object file has the code that copies, moves and destroys it.
#pragma once

// NOLINTBEGIN(bugprone-macro-parentheses): the argument is a type.
#define HYPS_DECLARE_VARIANT(Type)        \
  using variant::variant;                 \
  Type(const Type& other);                \
  Type(Type&& other) noexcept;            \
  Type& operator=(const Type& other);     \
  Type& operator=(Type&& other) noexcept; \
  ~Type();

#define HYPS_DEFINE_VARIANT(Type)                         \
  Type::Type(const Type& other) = default;                \
  Type::Type(Type&& other) noexcept = default;            \
  Type& Type::operator=(const Type& other) = default;     \
  Type& Type::operator=(Type&& other) noexcept = default; \
  Type::~Type() = default;
// NOLINTEND(bugprone-macro-parentheses)

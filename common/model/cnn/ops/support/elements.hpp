// Computing on elements of several types. Arithmetic is done in Wide: double for float32, rounded
// once; Integer for the others, wrapped to their type.
#pragma once

#include <type_traits>
#include <vector>

#include "common/model/cnn/graph.hpp"

namespace hyps::cnn::ops {

// An int64 for which nothing is undefined: it wraps around, and by zero it divides to 0.
struct Integer {
  std::int64_t value = 0;

  template <typename Number>
  explicit(!std::is_integral_v<Number>) Integer(Number x) : value(static_cast<std::int64_t>(x)) {}
  template <typename Element>
  explicit operator Element() const {
    return static_cast<Element>(value);
  }

  friend Integer operator+(Integer a, Integer b) { return wrapped(a.bits() + b.bits()); }
  friend Integer operator-(Integer a, Integer b) { return wrapped(a.bits() - b.bits()); }
  friend Integer operator*(Integer a, Integer b) { return wrapped(a.bits() * b.bits()); }
  friend Integer operator/(Integer a, Integer b) {
    if (b.value == 0) return 0;
    return b.value == -1 ? -a : Integer(a.value / b.value);
  }
  Integer operator-() const { return wrapped(0 - bits()); }
  friend Integer abs(Integer x) { return x.value < 0 ? -x : x; }
  friend auto operator<=>(const Integer&, const Integer&) = default;  // NOLINT: no null pointer

  [[nodiscard]] std::uint64_t bits() const { return static_cast<std::uint64_t>(value); }

 private:
  static Integer wrapped(std::uint64_t bits) { return static_cast<std::int64_t>(bits); }
};

template <typename Element>
using Wide = std::conditional_t<std::is_same_v<Element, float>, double, Integer>;

// f(Element{}), for the elements of a type.
template <typename Function>
auto with_element(DType type, const Function& f) {
  switch (type) {
    case DType::f32:
      return f(float{});
    case DType::i64:
      return f(std::int64_t{});
    case DType::i32:
      return f(std::int32_t{});
    default:
      return f(std::uint8_t{});
  }
}

// f(Bits{}), for elements that are only moved: an unsigned number as large as they are.
template <typename Function>
auto with_bits(DType type, const Function& f) {
  switch (size_of(type)) {
    case 8:
      return f(std::uint64_t{});
    case 4:
      return f(std::uint32_t{});
    case 2:
      return f(std::uint16_t{});
    default:
      return f(std::uint8_t{});
  }
}

// One element as another type.
template <typename To>
To element_as(const Tensor& x, std::size_t at) {
  return with_element(
      x.type, [&](auto element) { return static_cast<To>(x.values<decltype(element)>()[at]); });
}

// Such a tensor of f(x), for each element x.
template <typename To, typename From, typename Function>
Tensor map_elements(const Tensor& x, const Value& output, const Function& f) {
  const auto from = x.values<From>();
  std::vector<To> y;
  y.reserve(from.size());
  for (const From element : from) y.push_back(static_cast<To>(f(element)));
  return {output.type, output.shape, Blob::of(std::move(y))};
}

}  // namespace hyps::cnn::ops

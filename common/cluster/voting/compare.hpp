// Two float32 tensors, element by element; and when two values that honest workers computed in
// different arithmetic are the same: for votes, spot checks and answers alike. Pure.
#pragma once

#include <string>

#include "common/base/blob.hpp"

namespace hyps::voting {

// |a - b| <= atol + rtol * |b|, whichever way round, or the same that is not finite: so it does not
// matter which of two is called a.
struct Tolerance {
  double atol = 0;
  double rtol = 0;
  [[nodiscard]] bool allows(double a, double b) const;
};
// Of a tensor whose largest magnitude is `scale`: sums that cancel out leave rounding errors of
// what was summed, however small the result.
Tolerance tolerance_at(double scale);
double scale_of(const Blob& tensor);  // of its finite elements

struct Comparison {
  bool agree = false;
  double largest = 0;  // difference; of finite elements
  std::string text;    // for people: where and how much
};

// `slack` multiplies the tolerance.
Comparison compare(const Blob& a, const Blob& b, double slack = 1);

}  // namespace hyps::voting

// Less: a < b.
#include <functional>

#include "common/model/cnn/ops/support/broadcasting.hpp"

namespace hyps::cnn::ops {

Operator less() { return comparison({.type = "Less"}, Comparable::numbers, std::less<>{}); }

}  // namespace hyps::cnn::ops

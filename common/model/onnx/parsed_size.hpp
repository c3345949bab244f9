// Two bytes of a protobuf file can become an object of hundreds, so the memory that parsing takes
// is estimated from the wire format first.
#pragma once

#include <google/protobuf/descriptor.h>

#include "common/base/blob.hpp"
#include "common/base/result.hpp"

namespace hyps::onnx {

inline constexpr std::int64_t kModelAllowance = 128 << 20;
inline constexpr std::int64_t kTensorAllowance = 8 << 20;

// Returns whether `bytes` are a well-formed message. It is an error if their parsed structure would
// take more than `allowance` plus four times their size. REQUIRES: that size fits an int.
Result<bool> can_parse(const Blob& bytes, const google::protobuf::Descriptor& type,
                       std::int64_t allowance);

}  // namespace hyps::onnx

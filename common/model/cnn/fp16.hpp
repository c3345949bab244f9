// Weights of convolutions and matrix products may be stored as fp16, so that a model can be
// planned, partitioned and packed without holding it in memory as float32. Operators see such a
// weight as float32, and whatever needs its values converts the part that it reads.
#pragma once

#include <functional>

#include "common/model/cnn/tensor.hpp"

namespace hyps::cnn {

// The type that operators see.
constexpr DType computed_type(DType stored) { return stored == DType::f16 ? DType::f32 : stored; }

// Converts an fp16 tensor, and returns any other unchanged.
Tensor to_fp32(const Tensor& tensor);

// `count` elements from `begin` on, as a vector that shares the tensor's bytes.
Tensor flat_slice(const Tensor& tensor, std::int64_t begin, std::int64_t count);

// Passes the bytes of to_fp32(tensor) to `visit`, in chunks of bounded size.
void for_each_chunk(const Tensor& tensor,
                    const std::function<void(std::span<const std::byte>)>& visit);

}  // namespace hyps::cnn

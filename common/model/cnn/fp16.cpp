#include "common/model/cnn/fp16.hpp"

#include <algorithm>

#include "common/base/half.hpp"

namespace hyps::cnn {

Tensor to_fp32(const Tensor& tensor) {
  if (tensor.type != DType::f16) return tensor;
  std::vector<float> values(tensor.data.size() / kHalfBytes);
  widen(tensor.data.bytes(), values);
  return Tensor::floats(tensor.shape, std::move(values));
}

Tensor flat_slice(const Tensor& tensor, std::int64_t begin, std::int64_t count) {
  const std::size_t each = size_of(tensor.type);
  return {tensor.type,
          {count},
          tensor.data.slice(static_cast<std::size_t>(begin) * each,
                            static_cast<std::size_t>(count) * each)};
}

void for_each_chunk(const Tensor& tensor,
                    const std::function<void(std::span<const std::byte>)>& visit) {
  constexpr std::int64_t kChunk = 16384;
  const auto count = static_cast<std::int64_t>(tensor.data.size() / size_of(tensor.type));
  for (std::int64_t begin = 0; begin < count; begin += kChunk) {
    visit(to_fp32(flat_slice(tensor, begin, std::min(kChunk, count - begin))).data.bytes());
  }
}

}  // namespace hyps::cnn

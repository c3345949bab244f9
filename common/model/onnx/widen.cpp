#include "common/model/onnx/widen.hpp"

#include <bit>
#include <cstdint>
#include <cstring>

#include "common/base/half.hpp"

namespace hyps::onnx {

std::vector<float> widen_float16(std::span<const std::byte> values) {
  std::vector<float> wide(values.size() / kHalfBytes);
  widen(values, wide);
  return wide;
}

std::vector<float> widen_bfloat16(std::span<const std::byte> values) {
  std::vector<float> wide(values.size() / sizeof(std::uint16_t));
  for (std::size_t i = 0; i < wide.size(); ++i) {
    std::uint16_t bits = 0;  // the bytes need not be aligned
    std::memcpy(&bits, values.data() + i * sizeof(bits), sizeof(bits));
    wide[i] = std::bit_cast<float>(static_cast<std::uint32_t>(bits) << 16U);
  }
  return wide;
}

}  // namespace hyps::onnx

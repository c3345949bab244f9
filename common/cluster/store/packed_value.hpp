// Compressed checkpoints (README.md, "Checkpoints").
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "common/base/blob.hpp"
#include "common/base/result.hpp"

namespace hyps::store {

inline constexpr char kPacked = 'z';

struct PackedValue {
  std::string header;  // It is kPacked, followed by the original size in decimal.
  Blob bytes;
};

// Returns nullopt unless the value is a large checkpoint that compression makes smaller.
std::optional<PackedValue> pack_value(std::string_view key, const Blob& value);
// Errors: corrupt.
Result<Blob> unpack_value(const PackedValue& packed);

}  // namespace hyps::store

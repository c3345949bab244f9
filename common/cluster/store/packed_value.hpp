// Compressed checkpoints (README.md, "Checkpoints").
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "common/base/blob.hpp"
#include "common/base/compression/pieces.hpp"
#include "common/base/result.hpp"

namespace hyps::store {

inline constexpr char kPacked = 'z';

struct PackedValue {
  // It is kPacked and the original size, followed by " <original size>:<stored size>" for each
  // piece but the last. A piece whose two sizes are equal is not compressed.
  std::string header;
  Blob bytes;
};

// Returns nullopt unless the value is a large checkpoint that compression makes smaller. It
// compresses the value only if it has no `pieces` yet.
std::optional<PackedValue> pack_value(std::string_view key, const Blob& value,
                                      compression::Pieces pieces = {});
// Errors: corrupt.
Result<Blob> unpack_value(const PackedValue& packed);

}  // namespace hyps::store

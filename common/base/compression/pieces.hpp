// A feature map as it was compressed for a stream, so that it can be stored and sent on without
// being compressed again.
#pragma once

#include <cstddef>
#include <span>
#include <vector>

#include "common/base/blob.hpp"
#include "common/base/result.hpp"

namespace hyps::compression {

// A checkpoint is stored compressed if it shrinks to this share of its size.
inline constexpr double kMaxStoredRatio = 0.9;

struct Piece {
  Blob data;
  std::size_t raw_bytes = 0;  // The original size, or 0 if the data is not compressed.

  [[nodiscard]] std::size_t size() const { return raw_bytes != 0 ? raw_bytes : data.size(); }
};
using Pieces = std::vector<Piece>;

std::size_t data_bytes(std::span<const Piece> pieces);
// Returns the original bytes. Errors: corrupt.
Result<Blob> expand(std::span<const Piece> pieces);

}  // namespace hyps::compression

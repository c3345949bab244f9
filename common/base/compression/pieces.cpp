#include "common/base/compression/pieces.hpp"

#include <algorithm>

#include "common/base/compression/compress.hpp"
#include "common/base/memory.hpp"

namespace hyps::compression {

std::size_t data_bytes(std::span<const Piece> pieces) {
  std::size_t bytes = 0;
  for (const Piece& piece : pieces) bytes += piece.data.size();
  return bytes;
}

Result<Blob> expand(std::span<const Piece> pieces) {
  std::size_t size = 0;
  for (const Piece& piece : pieces) size += piece.size();
  const auto bytes = untouched_bytes(size);
  std::byte* next = bytes.get();
  for (const Piece& piece : pieces) {
    if (piece.raw_bytes == 0) {
      std::ranges::copy(piece.data.bytes(), next);
    } else {
      HYPS_CHECK(decompress(piece.data.bytes(), {next, piece.raw_bytes}));
    }
    next += piece.size();
  }
  return Blob(bytes, {bytes.get(), size});
}

}  // namespace hyps::compression

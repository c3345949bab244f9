#include "common/base/compression/text.hpp"

#include <zstd.h>

namespace hyps::compression {

std::optional<std::string> compress_text(std::string_view text) {
  std::string frame(text.size(), '\0');
  const std::size_t size = ZSTD_compress(frame.data(), frame.size(), text.data(), text.size(), 1);
  if (ZSTD_isError(size) != 0 || size >= text.size()) return std::nullopt;
  frame.resize(size);
  return frame;
}

std::optional<std::string> decompress_text(std::string_view frame, std::size_t max_bytes) {
  // zstd reports errors as sizes near 2^64, so the limit rejects them too.
  const auto size = ZSTD_getFrameContentSize(frame.data(), frame.size());
  if (size > max_bytes) return std::nullopt;
  std::string text(size, '\0');
  if (ZSTD_decompress(text.data(), text.size(), frame.data(), frame.size()) != size) {
    return std::nullopt;
  }
  return text;
}

}  // namespace hyps::compression

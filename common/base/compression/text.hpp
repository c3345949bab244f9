// Compression of small records, as single zstd frames. It is pure and thread-safe.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace hyps::compression {

// Returns nothing if the frame would not be shorter than the text.
std::optional<std::string> compress_text(std::string_view text);
// Returns nothing if the frame is malformed, or if its text exceeds `max_bytes`.
std::optional<std::string> decompress_text(std::string_view frame, std::size_t max_bytes);

}  // namespace hyps::compression

// Large models have a file for each large weight. Their bundles have the same files, so the hub,
// which stores files by content, holds each weight once.
#pragma once

#include <cstddef>
#include <string_view>

namespace hyps::protocol {

inline constexpr std::size_t kMaxModelFiles = 2048;

// "weights.bin", or a separate weight such as "weights.bin.17".
inline bool is_weights_file(std::string_view name) { return name.starts_with("weights.bin"); }

}  // namespace hyps::protocol

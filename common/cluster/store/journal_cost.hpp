// Estimates what ext4 writes to its journal when a log is synced (README.md, "Bytes written").
#pragma once

#include <algorithm>
#include <cstdint>

namespace hyps::store {

// For recording the new size of a file that has grown.
inline constexpr std::int64_t kJournalBytesPerSync = 12 << 10;

// For creating a file, syncing it and deleting it later.
inline constexpr std::int64_t kJournalBytesPerFile = 48 << 10;

// For allocating blocks, or first using preallocated ones. A small append seldom begins a block.
constexpr std::int64_t journal_bytes_for_blocks(std::int64_t appended_bytes) {
  constexpr std::int64_t kBlockBytes = 4096;
  constexpr std::int64_t kBytesPerAllocation = 14 << 10;
  return kBytesPerAllocation * std::min(appended_bytes, kBlockBytes) / kBlockBytes;
}

}  // namespace hyps::store

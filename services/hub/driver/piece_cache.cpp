#include "services/hub/driver/piece_cache.hpp"

#include <algorithm>

namespace hyps::hub {

void PieceCache::note(const store::Batch& batch) {
  std::erase_if(entries_, [&](const auto& entry) {
    const std::string& key = entry.first;
    return std::ranges::count(batch.deletes, key) > 0 ||
           std::ranges::any_of(batch.puts, [&](const auto& put) { return put.first == key; }) ||
           std::ranges::any_of(batch.delete_prefixes,
                               [&](const std::string& prefix) { return key.starts_with(prefix); });
  });
  if (batch.pieces.empty()) return;
  for (const auto& [key, pieces] : batch.pieces) entries_.emplace_back(key, pieces);
  std::size_t bytes = 0;
  for (const auto& [key, pieces] : entries_) bytes += compression::data_bytes(pieces);
  for (; bytes > kMaxBytes || entries_.size() > kMaxEntries; entries_.pop_front())
    bytes -= compression::data_bytes(entries_.front().second);
}

compression::Pieces PieceCache::take(const std::string& key) {
  const auto found =
      std::ranges::find_if(entries_, [&](const auto& entry) { return entry.first == key; });
  if (found == entries_.end()) return {};
  compression::Pieces pieces = std::move(found->second);
  entries_.erase(found);
  return pieces;
}

}  // namespace hyps::hub

// PieceCache: the latest checkpoints as their producers compressed them. Most are needed within a
// second, and are then sent on without being read, decompressed and verified again.
#pragma once

#include <cstddef>
#include <deque>
#include <string>
#include <utility>

#include "common/cluster/store/store.hpp"

namespace hyps::hub {

class PieceCache {
 public:
  static constexpr std::size_t kMaxBytes = std::size_t{16} << 20U;
  static constexpr std::size_t kMaxEntries = 64;

  // It must see every write, so that it never holds a value that was replaced.
  void note(const store::Batch& batch);
  // Returns a value only once, so that a repeated transfer is verified. It is empty on a miss.
  compression::Pieces take(const std::string& key);

 private:
  std::deque<std::pair<std::string, compression::Pieces>> entries_;  // The oldest is first.
};

}  // namespace hyps::hub

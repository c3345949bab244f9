// SharedArena: the memory of activations, one for all executables of an engine: while one of them
// runs, the others need none. Thread-safe; runs at the same time get one each.
#pragma once

#include <algorithm>
#include <mutex>
#include <utility>
#include <vector>

#include "common/model/engine/executor/memory.hpp"

namespace hyps::engine {

class SharedArena {
 public:
  // At least `bytes`; what is in it is arbitrary.
  AlignedBytes take(std::size_t bytes) {
    {
      const std::lock_guard lock(mutex_);
      if (!spares_.empty()) {
        // The smallest that fits. If none does, the new one replaces the largest.
        const auto chosen = spares_.front().size() >= bytes ? spares_.begin() : spares_.end() - 1;
        AlignedBytes spare = std::move(*chosen);
        spares_.erase(chosen);
        if (spare.size() >= bytes) return spare;
      }
    }
    return AlignedBytes(bytes);
  }
  void give_back(AlignedBytes arena) {
    const std::lock_guard lock(mutex_);
    if (spares_.size() < kMaxSpares) spares_.push_back(std::move(arena));
    std::ranges::sort(spares_, {}, &AlignedBytes::size);
  }
  // The next run makes one of its own size.
  void trim() {
    const std::lock_guard lock(mutex_);
    spares_.clear();
  }

 private:
  static constexpr std::size_t kMaxSpares = 2;  // For two images side by side.

  std::mutex mutex_;
  std::vector<AlignedBytes> spares_;
};

}  // namespace hyps::engine

// Divides an engine's threads among its runs: one run gets all of them, and two get half each.
#pragma once

#include <array>
#include <atomic>
#include <optional>

#include "common/model/engine/pool.hpp"

namespace hyps::engine {

class Cores {
 public:
  // Exists for the duration of one run.
  class Claim {
   public:
    explicit Claim(Cores& cores);
    ~Claim();
    Claim(const Claim&) = delete;
    Claim& operator=(const Claim&) = delete;

    // The threads for the next step. They change when another run begins or ends.
    Pool& pool();

   private:
    Cores& cores_;
    std::optional<unsigned> half_;  // A third run has none, and shares the whole pool.
  };

  explicit Cores(int threads) : all_(threads) {}

  // No pool has more lanes than this.
  [[nodiscard]] int lanes() const { return all_.lanes(); }

 private:
  Pool all_;
  std::array<std::optional<Pool>, 2> halves_;  // Each is started by the first claim that needs it.
  std::atomic<unsigned> claimed_{0};           // One bit for each half.
};

}  // namespace hyps::engine

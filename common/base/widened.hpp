// Widened: the floats of many halves, which take memory only while they are needed. They lie at one
// place all the time.
#pragma once

#include <atomic>
#include <cstddef>
#include <memory>
#include <span>

#include "common/base/blob.hpp"

namespace hyps {

class Widened {
 public:
  // Throws std::bad_alloc.
  explicit Widened(Blob halves);
  ~Widened();
  Widened(const Widened&) = delete;
  Widened& operator=(const Widened&) = delete;

  // Where the floats are. They have no values yet.
  [[nodiscard]] std::span<const std::byte> place() const { return place_; }

  // Has the floats in `part` of the place be there. Thread-safe: what is being made for another is
  // waited for.
  void make(std::span<const std::byte> part);
  // Gives back the memory of what lies in `part`; a little at its ends may stay.
  // REQUIRES: nobody reads it.
  void forget(std::span<const std::byte> part);

 private:
  enum State : int { absent, being_made, there };
  void make_block(std::size_t block);

  const Blob halves_;
  std::span<std::byte> place_;
  std::size_t reserved_ = 0;
  std::unique_ptr<std::atomic<int>[]> blocks_;  // State
};

}  // namespace hyps

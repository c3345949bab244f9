// Widened: the floats of many halves, which take memory only while they are needed. They lie at one
// place all the time.
#pragma once

#include <atomic>
#include <cstddef>
#include <functional>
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

// For who needs floats one after another, and never all: a Blob that has the place of a Widened,
// all zeros until make_floats().
Blob unmade_floats(Blob halves);
// Of memory that lies in such a Blob; of any other they do nothing.
void make_floats(std::span<const std::byte> part);
// REQUIRES: nobody reads it. False: it is other memory.
bool forget_floats(std::span<const std::byte> part);

// Passes `bytes` to `visit` in chunks of bounded size. Floats of unmade_floats() are converted into
// a temporary buffer, so this reads any Blob correctly and never holds all of it in memory.
void for_each_chunk(std::span<const std::byte> bytes,
                    const std::function<void(std::span<const std::byte>)>& visit);

}  // namespace hyps

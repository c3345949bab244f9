#include "common/base/widened.hpp"

#include <sys/mman.h>

#include <algorithm>
#include <new>
#include <utility>

#include "common/base/half.hpp"

namespace hyps {

namespace {

constexpr std::size_t kBlock = std::size_t{64} << 10U;  // bytes of floats: whole pages anywhere
// Maps pages with one call (MADV_POPULATE_WRITE); older kernels know it not, and map them one by
// one.
constexpr int kPopulate = 23;
constexpr std::size_t kSpareBytes = 64;  // vector loads may reach a little beyond the end

std::size_t blocks_in(std::size_t bytes) { return (bytes + kBlock - 1) / kBlock; }

}  // namespace

Widened::Widened(Blob halves) : halves_(std::move(halves)) {
  const std::size_t bytes = halves_.size() / kHalfBytes * sizeof(float);
  reserved_ = blocks_in(bytes + kSpareBytes) * kBlock;
  void* pages = ::mmap(nullptr, reserved_, PROT_READ | PROT_WRITE,
                       MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
  if (pages == MAP_FAILED) throw std::bad_alloc();
  place_ = {static_cast<std::byte*>(pages), bytes};
  blocks_ = std::make_unique<std::atomic<int>[]>(blocks_in(bytes));
}

Widened::~Widened() { ::munmap(place_.data(), reserved_); }

void Widened::make_block(std::size_t block) {
  const std::size_t begin = block * kBlock;
  const std::size_t end = std::min(begin + kBlock, place_.size());
  const auto halves = halves_.bytes().subspan(begin / 2, (end - begin) / 2);
  (void)::madvise(place_.data() + begin, kBlock, kPopulate);
  widen(halves, {reinterpret_cast<float*>(place_.data() + begin), (end - begin) / sizeof(float)});
}

void Widened::make(std::span<const std::byte> part) {
  const auto first = static_cast<std::size_t>(part.data() - place_.data());
  const std::size_t last = std::min(first + part.size(), place_.size());
  for (std::size_t i = first / kBlock; i < blocks_in(last); ++i) {
    std::atomic<int>& block = blocks_[i];
    int state = block.load(std::memory_order_acquire);
    if (state == absent && block.compare_exchange_strong(state, being_made)) {
      make_block(i);
      block.store(there, std::memory_order_release);
      block.notify_all();
      continue;
    }
    block.wait(being_made, std::memory_order_acquire);
  }
}

void Widened::forget(std::span<const std::byte> part) {
  const auto first = static_cast<std::size_t>(part.data() - place_.data());
  const std::size_t last = first + part.size();
  const std::size_t begin = blocks_in(first);
  const std::size_t end = last == place_.size() ? blocks_in(last) : last / kBlock;
  if (begin >= end) return;
  (void)::madvise(place_.data() + begin * kBlock, (end - begin) * kBlock, MADV_DONTNEED);
  for (std::size_t i = begin; i < end; ++i) blocks_[i].store(absent, std::memory_order_relaxed);
}

}  // namespace hyps

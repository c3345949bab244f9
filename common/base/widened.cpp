#include "common/base/widened.hpp"

#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <mutex>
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

// Of unmade_floats().
struct Unmade {
  std::weak_ptr<Widened> floats;
  std::span<const std::byte> halves;  // there as long as the floats' place
};
struct Places {
  std::mutex mutex;
  std::map<const std::byte*, Unmade> all;  // by where the floats begin
};
Places& places() {
  static Places all;
  return all;
}

struct Found {
  std::shared_ptr<Widened> floats;  // nullptr: it is other memory
  std::span<const std::byte> halves;
};

Found find(std::span<const std::byte> part) {
  const std::lock_guard lock(places().mutex);
  const auto after = places().all.upper_bound(part.data());
  if (after == places().all.begin()) return {};
  const Unmade& unmade = std::prev(after)->second;
  auto floats = unmade.floats.lock();
  if (!floats) return {};
  const auto place = floats->place();
  const auto offset = static_cast<std::size_t>(part.data() - place.data());
  if (offset >= place.size()) return {};
  const std::size_t size = std::min(part.size(), place.size() - offset);
  return {std::move(floats), unmade.halves.subspan(offset / 2, size / 2)};
}

// Pages of a file go back to it; what else there is stays, or is swapped out.
void page_out(std::span<const std::byte> bytes) {
  static const auto kPage = static_cast<std::size_t>(::sysconf(_SC_PAGESIZE));
  const std::size_t before = (0 - reinterpret_cast<std::uintptr_t>(bytes.data())) % kPage;
  if (bytes.size() < before + kPage) return;
  const std::size_t whole = (bytes.size() - before) / kPage * kPage;
  (void)::madvise(const_cast<std::byte*>(bytes.data()) + before, whole, MADV_PAGEOUT);
}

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

Blob unmade_floats(Blob halves) {
  const auto bytes = halves.bytes();
  auto floats = std::make_shared<Widened>(std::move(halves));
  const auto place = floats->place();
  const std::lock_guard lock(places().mutex);
  std::erase_if(places().all, [](const auto& entry) { return entry.second.floats.expired(); });
  places().all[place.data()] = {floats, bytes};
  return {std::move(floats), place};
}

void make_floats(std::span<const std::byte> part) {
  if (const auto found = find(part); found.floats) found.floats->make(part);
}

bool forget_floats(std::span<const std::byte> part) {
  const auto found = find(part);
  if (!found.floats) return false;
  found.floats->forget(part);
  page_out(found.halves);
  return true;
}

void for_each_chunk(std::span<const std::byte> bytes,
                    const std::function<void(std::span<const std::byte>)>& visit) {
  const Found lazy = find(bytes);
  std::vector<float> buffer;
  for (std::size_t at = 0; at < bytes.size(); at += kBlock) {
    const std::size_t size = std::min(kBlock, bytes.size() - at);
    if (lazy.floats) {
      buffer.resize(size / sizeof(float));
      widen(lazy.halves.subspan(at / 2, size / 2), buffer);
    }
    visit(lazy.floats ? std::as_bytes(std::span(buffer)) : bytes.subspan(at, size));
  }
}

}  // namespace hyps

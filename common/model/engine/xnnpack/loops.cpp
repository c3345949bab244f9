#include "common/model/engine/xnnpack/loops.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <utility>

namespace hyps::engine {
namespace {

// XNNPACK cuts its tiles by the number of threads: told the same number always, it cuts them alike.
constexpr std::size_t kToldThreads = 4;
constexpr std::size_t kMostPieces = 64;

thread_local Pool* pool_of_thread = nullptr;
thread_local const Blocking* pending_blocking = nullptr;  // The loop that applies it takes it.

template <std::size_t N>
using Position = std::array<std::size_t, N>;

// Calls `tile` with the begin and the extents of every tile of the grid; the last axis is the
// innermost.
template <std::size_t N, typename Tile>
void for_tiles(const Position<N>& range, const Position<N>& extent, const Tile& tile) {
  Position<N> counts;
  std::size_t total = 1;
  for (std::size_t axis = 0; axis < N; ++axis) {
    counts[axis] = (range[axis] + extent[axis] - 1) / extent[axis];
    total *= counts[axis];
  }
  const auto pieces = std::min(total, kMostPieces);
  const auto run_piece = [&](int piece, int /*lane*/) {
    const auto number = static_cast<std::size_t>(piece);
    const auto end = total * (number + 1) / pieces;
    for (auto index = total * number / pieces; index < end; ++index) {
      Position<N> begin;
      Position<N> size;
      auto rest = index;
      for (std::size_t axis = N; axis-- > 0; rest /= counts[axis]) {
        begin[axis] = rest % counts[axis] * extent[axis];
        size[axis] = std::min(extent[axis], range[axis] - begin[axis]);
      }
      tile(begin, size);
    }
  };
  if (pool_of_thread != nullptr) return pool_of_thread->run(static_cast<int>(pieces), run_piece);
  for (std::size_t piece = 0; piece < pieces; ++piece) run_piece(static_cast<int>(piece), 0);
}

std::size_t size_of(std::int64_t count) { return static_cast<std::size_t>(count); }

cnn::Range range_of(std::size_t begin, std::size_t size) {
  return {static_cast<std::int64_t>(begin), static_cast<std::int64_t>(begin + size)};
}

// The loop of a matrix product, over pixels and channels. A tile may have any number of channels,
// but no more pixels than XNNPACK asks for.
template <typename Tile>
void for_product_tiles(const Position<2>& range, const Position<2>& extent, const Tile& tile) {
  const Blocking* blocking = pending_blocking;
  if (blocking == nullptr ||
      range != Position<2>{size_of(blocking->pixels), size_of(blocking->channels)}) {
    return for_tiles<2>(range, extent, tile);
  }
  pending_blocking = nullptr;
  const std::size_t band = (size_of(blocking->band) + extent[0] - 1) / extent[0] * extent[0];
  for_tiles<2>(range, {band, size_of(blocking->block)}, [&](const auto& at, const auto& size) {
    for (std::size_t i = 0; i < size[0]; i += extent[0]) {
      tile(Position<2>{at[0] + i, at[1]}, Position<2>{std::min(extent[0], size[0] - i), size[1]});
    }
    blocking->finish(range_of(at[0], size[0]), range_of(at[1], size[1]));
  });
}

// The loop of a depthwise convolution, over images and rows.
template <typename Row>
void for_depthwise_rows(const Position<2>& range, const Row& row) {
  const Blocking* blocking = pending_blocking;
  const bool blocks = blocking != nullptr &&
                      range[0] * range[1] * size_of(blocking->row) == size_of(blocking->pixels);
  if (blocks) pending_blocking = nullptr;
  for_tiles<2>(range, {1, 1}, [&](const auto& at, const auto&) {
    row(at[0], at[1]);
    if (!blocks) return;
    const std::size_t width = size_of(blocking->row);
    blocking->finish(range_of((at[0] * range[1] + at[1]) * width, width), {0, blocking->channels});
  });
}

}  // namespace

LoopsOn::LoopsOn(Pool& pool) { pool_of_thread = &pool; }
LoopsOn::~LoopsOn() {
  pool_of_thread = nullptr;
  pending_blocking = nullptr;
}

void LoopsOn::run(const Blocking& blocking, const std::function<void()>& convolve) {
  pending_blocking = &blocking;
  convolve();
  if (std::exchange(pending_blocking, nullptr) == nullptr) return;
  for_tiles<1>({size_of(blocking.pixels)}, {size_of(blocking.band)},
               [&](const auto& at, const auto& size) {
                 blocking.finish(range_of(at[0], size[0]), {0, blocking.channels});
               });
}

// One thread of the library's own: whoever asks it is the one that computes.
pthreadpool_t LoopsOn::threads() {
  static const pthreadpool_t kAlone = pthreadpool_create(1);
  return kAlone;
}

}  // namespace hyps::engine

// As the library declares them. Those "with_uarch" also say on which kind of core a tile runs,
// where a machine has several: here all are of the kind that is given for doubt.
extern "C" {

using hyps::engine::for_product_tiles;
using hyps::engine::for_tiles;

std::size_t pthreadpool_get_threads_count(pthreadpool_t /*threads*/) {
  return hyps::engine::kToldThreads;
}

void pthreadpool_parallelize_1d(pthreadpool_t /*threads*/, pthreadpool_task_1d_t task,
                                void* context, std::size_t range, std::uint32_t /*flags*/) {
  for_tiles<1>({range}, {1}, [&](const auto& at, const auto&) { task(context, at[0]); });
}

void pthreadpool_parallelize_1d_tile_1d(pthreadpool_t /*threads*/,
                                        pthreadpool_task_1d_tile_1d_t task, void* context,
                                        std::size_t range, std::size_t tile,
                                        std::uint32_t /*flags*/) {
  for_tiles<1>({range}, {tile},
               [&](const auto& at, const auto& size) { task(context, at[0], size[0]); });
}

void pthreadpool_parallelize_2d(pthreadpool_t /*threads*/, pthreadpool_task_2d_t task,
                                void* context, std::size_t range_i, std::size_t range_j,
                                std::uint32_t /*flags*/) {
  hyps::engine::for_depthwise_rows(
      {range_i, range_j}, [&](std::size_t image, std::size_t row) { task(context, image, row); });
}

// Debian 13's release only: each thread has memory of its own, so there are as many as it was told.
void pthreadpool_parallelize_2d_with_thread(
    pthreadpool_t /*threads*/, void (*task)(void*, std::size_t, std::size_t, std::size_t),
    void* context, std::size_t range_i, std::size_t range_j, std::uint32_t /*flags*/) {
  constexpr auto kThreads = hyps::engine::kToldThreads;
  const auto total = range_i * range_j;
  for_tiles<1>({kThreads}, {1}, [&](const auto& at, const auto&) {
    const auto thread = at[0];
    for (auto i = total * thread / kThreads; i < total * (thread + 1) / kThreads; ++i) {
      task(context, thread, i / range_j, i % range_j);
    }
  });
}

void pthreadpool_parallelize_2d_tile_1d(pthreadpool_t /*threads*/,
                                        pthreadpool_task_2d_tile_1d_t task, void* context,
                                        std::size_t range_i, std::size_t range_j,
                                        std::size_t tile_j, std::uint32_t /*flags*/) {
  for_tiles<2>({range_i, range_j}, {1, tile_j},
               [&](const auto& at, const auto& size) { task(context, at[0], at[1], size[1]); });
}

void pthreadpool_parallelize_2d_tile_2d(pthreadpool_t /*threads*/,
                                        pthreadpool_task_2d_tile_2d_t task, void* context,
                                        std::size_t range_i, std::size_t range_j,
                                        std::size_t tile_i, std::size_t tile_j,
                                        std::uint32_t /*flags*/) {
  for_product_tiles({range_i, range_j}, {tile_i, tile_j}, [&](const auto& at, const auto& size) {
    task(context, at[0], at[1], size[0], size[1]);
  });
}

void pthreadpool_parallelize_3d(pthreadpool_t /*threads*/, pthreadpool_task_3d_t task,
                                void* context, std::size_t range_i, std::size_t range_j,
                                std::size_t range_k, std::uint32_t /*flags*/) {
  for_tiles<3>({range_i, range_j, range_k}, {1, 1, 1},
               [&](const auto& at, const auto&) { task(context, at[0], at[1], at[2]); });
}

void pthreadpool_parallelize_3d_tile_2d(pthreadpool_t /*threads*/,
                                        pthreadpool_task_3d_tile_2d_t task, void* context,
                                        std::size_t range_i, std::size_t range_j,
                                        std::size_t range_k, std::size_t tile_j, std::size_t tile_k,
                                        std::uint32_t /*flags*/) {
  for_tiles<3>({range_i, range_j, range_k}, {1, tile_j, tile_k},
               [&](const auto& at, const auto& size) {
                 task(context, at[0], at[1], at[2], size[1], size[2]);
               });
}

void pthreadpool_parallelize_4d_tile_2d(pthreadpool_t /*threads*/,
                                        pthreadpool_task_4d_tile_2d_t task, void* context,
                                        std::size_t range_i, std::size_t range_j,
                                        std::size_t range_k, std::size_t range_l,
                                        std::size_t tile_k, std::size_t tile_l,
                                        std::uint32_t /*flags*/) {
  for_tiles<4>({range_i, range_j, range_k, range_l}, {1, 1, tile_k, tile_l},
               [&](const auto& at, const auto& size) {
                 task(context, at[0], at[1], at[2], at[3], size[2], size[3]);
               });
}

void pthreadpool_parallelize_2d_tile_2d_with_uarch(pthreadpool_t /*threads*/,
                                                   pthreadpool_task_2d_tile_2d_with_id_t task,
                                                   void* context, std::uint32_t core,
                                                   std::uint32_t /*cores*/, std::size_t range_i,
                                                   std::size_t range_j, std::size_t tile_i,
                                                   std::size_t tile_j, std::uint32_t /*flags*/) {
  for_product_tiles({range_i, range_j}, {tile_i, tile_j}, [&](const auto& at, const auto& size) {
    task(context, core, at[0], at[1], size[0], size[1]);
  });
}

void pthreadpool_parallelize_3d_tile_2d_with_uarch(
    pthreadpool_t /*threads*/, pthreadpool_task_3d_tile_2d_with_id_t task, void* context,
    std::uint32_t core, std::uint32_t /*cores*/, std::size_t range_i, std::size_t range_j,
    std::size_t range_k, std::size_t tile_j, std::size_t tile_k, std::uint32_t /*flags*/) {
  for_tiles<3>({range_i, range_j, range_k}, {1, tile_j, tile_k},
               [&](const auto& at, const auto& size) {
                 task(context, core, at[0], at[1], at[2], size[1], size[2]);
               });
}

void pthreadpool_parallelize_4d_tile_2d_with_uarch(pthreadpool_t /*threads*/,
                                                   pthreadpool_task_4d_tile_2d_with_id_t task,
                                                   void* context, std::uint32_t core,
                                                   std::uint32_t /*cores*/, std::size_t range_i,
                                                   std::size_t range_j, std::size_t range_k,
                                                   std::size_t range_l, std::size_t tile_k,
                                                   std::size_t tile_l, std::uint32_t /*flags*/) {
  for_tiles<4>({range_i, range_j, range_k, range_l}, {1, 1, tile_k, tile_l},
               [&](const auto& at, const auto& size) {
                 task(context, core, at[0], at[1], at[2], at[3], size[2], size[3]);
               });
}

}  // extern "C"

// XNNPACK gives its loops to the library pthreadpool. loops.cpp defines those functions again, and
// the linker prefers a program's own: so XNNPACK's tiles are pieces of Pool like all others, and
// only one set of threads waits for work.
#pragma once

#include <pthreadpool.h>

#include <cstdint>
#include <functional>

#include "common/model/cnn/region.hpp"
#include "common/model/engine/pool.hpp"

namespace hyps::engine {

// The order in which to compute a convolution's result: a band of pixels at a time, and in each
// band a block of channels at a time. It does not affect the values.
struct Blocking {
  std::int64_t pixels = 0;
  std::int64_t channels = 0;
  std::int64_t row = 1;  // pixels
  std::int64_t band = 1;
  std::int64_t block = 1;  // All channels, or a multiple of kBlockUnit.
  // Called once for each part of the result, as soon as that part is computed.
  std::function<void(const cnn::Range& pixels, const cnn::Range& channels)> finish;

  // A multiple of the channels that any of XNNPACK's kernels computes together.
#if defined(__aarch64__)
  static constexpr std::int64_t kBlockUnit = 16;
#else
  static constexpr std::int64_t kBlockUnit = 64;
#endif
};

// While it lives, loops that begin on this thread are shared by the pool's.
class LoopsOn {
 public:
  explicit LoopsOn(Pool& pool);
  ~LoopsOn();
  LoopsOn(const LoopsOn&) = delete;
  LoopsOn& operator=(const LoopsOn&) = delete;

  // Calls `convolve`, which runs one operator. If that uses a kind of loop that cannot be blocked,
  // the whole result is finished afterwards.
  static void run(const Blocking& blocking, const std::function<void()>& convolve);

  // To name to XNNPACK. A loop of a kind that is not defined here runs on the calling thread.
  [[nodiscard]] static pthreadpool_t threads();
};

}  // namespace hyps::engine

// The limit of a processor with AVX2: multiply-adds that touch only registers.
#pragma once

#include <cstdint>

#include "common/model/engine/pool.hpp"
#include "common/model/engine/vectors.hpp"

namespace hyps::bench {

inline bool can_measure_peak() { return engine::widest_vector() == 8; }

// Computes so many multiply-adds on the pool's threads, or none unless can_measure_peak(). It is
// assembly because benchmarks are not optimised. Twelve independent sums hide the latency.
inline void multiply_in_registers([[maybe_unused]] std::int64_t count,
                                  [[maybe_unused]] engine::Pool& pool) {
#if defined(__x86_64__)
  constexpr int kPieces = 64;
  if (!can_measure_peak()) return;
  pool.run(kPieces, [count](int /*piece*/, int /*lane*/) {
    std::int64_t rounds = count / kPieces / 12 / 8;
    asm volatile(R"(
        vzeroall
    1:  .irp sum, 0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11
        vfmadd231ps %%ymm15, %%ymm15, %%ymm\sum
        .endr
        dec %0
        jg 1b
        vzeroupper)"
                 : "+r"(rounds)
                 :
                 : "cc", "xmm0", "xmm1", "xmm2", "xmm3", "xmm4", "xmm5", "xmm6", "xmm7", "xmm8",
                   "xmm9", "xmm10", "xmm11", "xmm12", "xmm13", "xmm14", "xmm15");
  });
#endif
}

}  // namespace hyps::bench

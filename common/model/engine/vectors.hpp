// Vectors of floats, for code that is compiled once for each instruction set. Functions that take
// or return vectors must be inlined where the set is chosen, because each set passes them
// differently. clang also forbids a HYPS_AVX2 function to pass vectors to a HYPS_INLINE one.
#pragma once

#define HYPS_INLINE [[gnu::always_inline]] inline
#if defined(__x86_64__)
#define HYPS_AVX2 [[gnu::target("avx2,fma")]]
#define HYPS_AVX512 [[gnu::target("avx512f,avx512bw,avx512dq,avx512vl,fma")]]
#else
#define HYPS_AVX2
#endif

namespace hyps::engine {

template <int lanes>
struct Vector {
  using Type [[gnu::vector_size(lanes * sizeof(float))]] = float;
  // A packed member, because clang ignores the alignment of a type alias in a template.
  struct [[gnu::packed, gnu::may_alias]] Unaligned {
    Type value;
  };
};
template <int lanes>
using VectorOf = typename Vector<lanes>::Type;

template <int lanes>
HYPS_INLINE VectorOf<lanes> load(const float* from) {
  return reinterpret_cast<const typename Vector<lanes>::Unaligned*>(from)->value;
}
template <int lanes>
HYPS_INLINE void store(float* to, VectorOf<lanes> vector) {
  reinterpret_cast<typename Vector<lanes>::Unaligned*>(to)->value = vector;
}

// The value in every lane.
template <typename V>
HYPS_INLINE V splat(float value) {
#if defined(__x86_64__)
  // GCC would build `value - V{}` lane by lane, and it has no minimum or maximum with a constant.
  asm("" : "+x"(value));
  float values[sizeof(V) / sizeof(float)];
  for (float& lane : values) lane = value;
  return load<sizeof(V) / sizeof(float)>(values);
#else
  return value - V{};
#endif
}

#if defined(__x86_64__)
// g++ 16 compares 16 floats one by one unless the comparison stands in a function for AVX-512.
HYPS_AVX512 inline void keep_if_less(const VectorOf<16>& a, const VectorOf<16>& b,
                                     VectorOf<16>& kept, const VectorOf<16>& other) {
  kept = a < b ? kept : other;
}
#endif

// a < b ? x : y in each lane. Use it for every comparison of vectors of floats.
template <typename V>
HYPS_INLINE V if_less(V a, V b, V x, V y) {
#if defined(__x86_64__)
  if constexpr (sizeof(V) == sizeof(VectorOf<16>)) {
    keep_if_less(a, b, x, y);
    return x;
  } else
#endif
  {
    return a < b ? x : y;
  }
}

// Floats in the widest vectors of this processor: 16, 8 or 4. As oneDNN uses them, which
// DNNL_MAX_CPU_ISA may keep from using all.
int widest_vector();

#if defined(__x86_64__)
template <typename Body>
HYPS_AVX512 [[gnu::flatten]] void run_with_avx512(const Body& body) {
  body.template operator()<16>();
}
template <typename Body>
[[gnu::target("avx2,fma"), gnu::flatten]] void run_with_avx2(const Body& body) {
  body.template operator()<8>();
}
#endif

// Calls body<lanes>(), compiled for the widest vectors of this processor.
template <typename Body>
[[gnu::flatten]] void vectorised(const Body& body) {
#if defined(__x86_64__)
  static const int kLanes = widest_vector();
  if (kLanes == 16) return run_with_avx512(body);
  if (kLanes == 8) return run_with_avx2(body);
#endif
  body.template operator()<4>();
}

}  // namespace hyps::engine

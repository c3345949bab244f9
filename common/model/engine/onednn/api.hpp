// What oneDNN 2 (Debian 12) and oneDNN 3 (Debian 13) say otherwise. All other files use what both
// have, and this.
#pragma once

#include <dnnl.hpp>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "common/model/cnn/tensor.hpp"

namespace hyps::engine {

using Desc = dnnl::memory::desc;

#if DNNL_VERSION_MAJOR < 3
using PoolingForward = dnnl::pooling_v2_forward;
#else
using PoolingForward = dnnl::pooling_forward;
#endif

// An argument of a primitive that oneDNN 2 does not take: mostly how the result lies, which it
// assumes to be as the map.
template <typename T>
struct Since3 {
  const T& value;
};
template <typename T>
Since3(const T&) -> Since3<T>;  // clang 14 does not find it itself

template <typename T>
auto argument_of(const T& value) {
  return std::tie(value);
}
template <typename T>
auto argument_of([[maybe_unused]] const Since3<T>& argument) {
#if DNNL_VERSION_MAJOR < 3
  return std::tuple();
#else
  return std::tie(argument.value);
#endif
}

// 3.7.2 crashes when one of densenet121's is made with AVX-512.
constexpr bool kHasSoundConvolutions = DNNL_VERSION_MAJOR < 3;

// Implementations that must not be used: 3.7.2's convolution on plain maps crashes on some windows.
inline bool is_broken([[maybe_unused]] const char* implementation) {
#if DNNL_VERSION_MAJOR < 3
  return false;
#else
  return std::string_view(implementation).find("ncsp") != std::string_view::npos;
#endif
}

// What computes a primitive with these arguments; empty if oneDNN has nothing that does.
// `choose(form)` may move it on to another implementation.
template <typename Primitive, typename Choose, typename... Arguments>
auto chosen_form(const Choose& choose, const dnnl::engine& engine,
                 const dnnl::primitive_attr& attributes, const Arguments&... arguments) {
  const auto make = [&](const auto&... taken) {
#if DNNL_VERSION_MAJOR < 3
    const typename Primitive::desc operation(taken...);
    typename Primitive::primitive_desc form(operation, attributes, engine, true);
#else
    typename Primitive::primitive_desc form(engine, taken..., attributes, true);
    while (form && is_broken(form.impl_info_str())) {
      if (!form.next_impl()) form = typename Primitive::primitive_desc();
    }
#endif
    if (form) choose(form);  // here, where `operation` still lives: next_impl of 2.6.3 reads it
    return form;
  };
  return std::apply(make, std::tuple_cat(argument_of(arguments)...));
}
template <typename Primitive, typename... Arguments>
auto form_of(const dnnl::engine& engine, const dnnl::primitive_attr& attributes,
             const Arguments&... arguments) {
  return chosen_form<Primitive>([](const auto&) {}, engine, attributes, arguments...);
}

inline void append_eltwise(dnnl::post_ops& ops, dnnl::algorithm algorithm, float alpha,
                           float beta) {
#if DNNL_VERSION_MAJOR < 3
  ops.append_eltwise(1, algorithm, alpha, beta);
#else
  ops.append_eltwise(algorithm, alpha, beta);
#endif
}

// The two parameters of x * clip(alpha * x + beta, 0, 1); oneDNN 2 knows ONNX's only.
#if DNNL_VERSION_MAJOR < 3
constexpr float kHardSwishAlpha = 0;
constexpr float kHardSwishBeta = 0;
#else
constexpr float kHardSwishAlpha = 1.0F / 6;
constexpr float kHardSwishBeta = 0.5F;
#endif

// Writes `factor` times `from` to `to`, which may lie otherwise. For weights.
void copy_scaled(const dnnl::engine& engine, const dnnl::memory& from, const dnnl::memory& to,
                 float factor);

inline cnn::Shape dims_of(const Desc& desc) {
#if DNNL_VERSION_MAJOR < 3
  return desc.dims();
#else
  return desc.get_dims();
#endif
}

// Instruction sets that oneDNN 2 does not tell apart.
inline const char* newer_isa([[maybe_unused]] dnnl::cpu_isa isa) {
#if DNNL_VERSION_MAJOR >= 3
  if (isa == dnnl::cpu_isa::avx2_vnni_2) return "avx2_vnni_2";
  if (isa == dnnl::cpu_isa::avx512_core_fp16) return "avx512_core_fp16";
  if (isa == dnnl::cpu_isa::avx512_core_amx_fp16) return "avx512_core_amx_fp16";
#endif
  return "generic";
}

// How the elements of a memory lie.
struct MemoryLayout {
  std::int64_t type = 0;    // of an element, as oneDNN numbers it
  std::int64_t kind = 0;    // likewise
  std::int64_t offset = 0;  // of the first element
  bool blocked = false;     // if not, only oneDNN knows the rest
  cnn::Shape strides;
  std::vector<std::pair<std::int64_t, std::int64_t>> blocks;  // axis and extent, outermost first
};

inline MemoryLayout layout_of(const Desc& desc) {
#if DNNL_VERSION_MAJOR < 3
  const auto& data = desc.data;
  MemoryLayout layout{
      data.data_type, data.format_kind, data.offset0, data.format_kind == dnnl_blocked, {}, {}};
  if (!layout.blocked) return layout;
  const auto& blocking = data.format_desc.blocking;
  layout.strides.assign(blocking.strides, blocking.strides + data.ndims);
  for (int i = 0; i < blocking.inner_nblks; ++i) {
    layout.blocks.emplace_back(blocking.inner_idxs[i], blocking.inner_blks[i]);
  }
#else
  const auto kind = desc.get_format_kind();
  MemoryLayout layout{static_cast<std::int64_t>(desc.get_data_type()),
                      static_cast<std::int64_t>(kind),
                      desc.get_submemory_offset(),
                      kind == dnnl::memory::format_kind::blocked,
                      {},
                      {}};
  if (!layout.blocked) return layout;
  layout.strides = desc.get_strides();
  const auto axes = desc.get_inner_idxs();
  const auto extents = desc.get_inner_blks();
  for (std::size_t i = 0; i < axes.size(); ++i) layout.blocks.emplace_back(axes[i], extents[i]);
#endif
  return layout;
}

}  // namespace hyps::engine

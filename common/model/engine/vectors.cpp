#include "common/model/engine/vectors.hpp"

#include <dnnl.hpp>

namespace hyps::engine {

int widest_vector() {
#if defined(__x86_64__)
  const auto has = [](dnnl::cpu_isa set) {
    const auto all = static_cast<unsigned>(dnnl::get_effective_cpu_isa());
    return (all & static_cast<unsigned>(set)) == static_cast<unsigned>(set);
  };
  if (has(dnnl::cpu_isa::avx512_core)) return 16;
  if (has(dnnl::cpu_isa::avx2)) return 8;
#endif
  return 4;
}

}  // namespace hyps::engine

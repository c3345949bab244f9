// What primitives share: scratchpads of ours, post-ops, and which implementation to take.
#pragma once

#include <string_view>

#include "common/model/engine/ending.hpp"
#include "common/model/engine/onednn/api.hpp"
#include "common/model/engine/program.hpp"

namespace hyps::engine {

// oneDNN's name and two parameters of a unary function.
struct Eltwise {
  dnnl::algorithm algorithm;
  float alpha = 0;
  float beta = 0;
};
Eltwise eltwise_of(const cnn::UnaryKernel& kernel);

// A scratchpad given by us, and the post-ops.
dnnl::primitive_attr attributes_with(const std::vector<PostOp>& post);

// What of a group's post-ops our own kernels do with the convolution: a residual and one function
// at most.
struct Absorbed {
  std::size_t count = 0;
  bool adds = false;
  Ending ending;
};
Absorbed absorbed_of(const std::vector<PostOp>& post);

inline bool is_scalar_form(const char* implementation) {
  return std::string_view(implementation).starts_with("ref");
}

// Moves on to the first implementation that is not one of the batch-reduce family: those demand
// channels innermost, where no part of the channels is contiguous, so that one thread would have to
// compute the whole map. The direct ones are as fast. Stays where it is if there is no other.
template <typename Form>
void prefer_sliceable(Form& form) {
  const auto unwanted = [&] {
    const char* name = form.impl_info_str();
    return std::string_view(name).starts_with("br") || is_broken(name);
  };
  if (!unwanted()) return;
  const Form first(form.get());  // a clone: next_impl may change what copies share
  while (form.next_impl()) {
    if (unwanted()) continue;
    if (!is_scalar_form(form.impl_info_str())) return;
    break;
  }
  form = first;
}

}  // namespace hyps::engine

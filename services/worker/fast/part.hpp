// A partition of a split model with --fast (README.md, "Split models").
#pragma once

#include "services/worker/fast/network.hpp"

namespace hyps::worker {

// Keeps the 11 significant bits of fp16, but the range of fp32, so that nothing overflows.
cnn::Tensor with_fp16_precision(const cnn::Tensor& map);

// The outputs in `rounded` get that precision if they are large. Errors: as Engine::compile.
Result<Network> open_fast_part(cnn::Graph graph, const std::vector<std::string>& rounded,
                               engine::Engine& engine, const engine::Packing& packing);

}  // namespace hyps::worker

// The arithmetic in which a worker computes a network that was deployed with --fast.
#pragma once

#include "common/model/engine/engine.hpp"
#include "common/vision/image/image.hpp"

namespace hyps::worker {

// fp16, unless that moves the float convolutions' results on noise. An engine without fp16 takes it
// as leave to use Winograd for dynamic layers.
cnn::Precision fastest_precision(const cnn::Graph& network, const image::Preprocess& settings,
                                 engine::Engine& engine);

// "fp32", "fp16", "int8" or "int8+fp16"
std::string arithmetic_name(const cnn::Graph& network, const engine::Engine& engine);

}  // namespace hyps::worker

// The arithmetic in which a worker computes a network that was deployed with --fast.
#pragma once

#include "common/model/engine/engine.hpp"
#include "common/vision/image/image.hpp"

namespace hyps::worker {

// fp16 if the engine has it, and if it hardly moves the float convolutions' results on noise.
cnn::Precision fastest_precision(const cnn::Graph& network, const image::Preprocess& settings,
                                 engine::Engine& engine);

// "fp32", "fp16", "int8" or "int8+fp16"
std::string arithmetic_name(const cnn::Graph& network);

}  // namespace hyps::worker

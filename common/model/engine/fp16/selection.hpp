// Which parts of a program run in fp16. Pure.
//
// Convolutions do, and so do the operations between them that are cheap in fp16. What follows the
// last convolutions stays in fp32, because fp16 has steps of 0.5 above 512. So do softmax, pooling,
// normalisations and matrix products.
#pragma once

#include <set>
#include <string>

#include "common/model/engine/program.hpp"

namespace hyps::engine {

bool is_fp16_convolution(const cnn::Graph& graph, const Group& group);

// The feature maps that are computed and stored in fp16.
std::set<std::string> fp16_maps(const cnn::Graph& graph, const Program& program);

}  // namespace hyps::engine

// Patterns: functions that exporters write as several nodes, found again. Pure.
#pragma once

#include "common/model/engine/program.hpp"

namespace hyps::engine {

// Turns the last node of a decomposed swish, hard swish or GELU into that function, and a square
// into a product, and moves zero padding into the convolution that reads it. The preceding nodes
// stay for other readers; fuse() drops those that have none. REQUIRES: a program as lower() gives
// it.
void find_functions(const cnn::Graph& graph, Program& program);

}  // namespace hyps::engine

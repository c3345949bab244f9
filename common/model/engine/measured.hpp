// Graphs that end in nodes whose shapes data decides (common/model/cnn/measured.hpp). An engine
// compiles the others; these run as reference, behind them.
#pragma once

#include "common/model/engine/engine.hpp"

namespace hyps::engine {

bool ends_in_measured(const cnn::Graph& graph);
// REQUIRES: ends_in_measured. Has `engine` compile the others.
Result<std::unique_ptr<Executable>> compile_measured(Engine& engine, const cnn::Graph& graph,
                                                     const Packing& packing);

}  // namespace hyps::engine

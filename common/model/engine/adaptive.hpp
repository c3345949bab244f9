// Runs a graph that adapts to each image's shape (README.md, "Graphs that adapt").
#pragma once

#include <memory>

#include "common/model/engine/engine.hpp"

namespace hyps::engine {

// `engine` compiles the graph now, and again whenever the shape of the images changes.
Result<std::unique_ptr<Executable>> compile_adaptive(std::unique_ptr<Engine> engine,
                                                     cnn::Graph graph, Packing packing);

}  // namespace hyps::engine

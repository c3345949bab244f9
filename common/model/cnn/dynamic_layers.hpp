// Gives float layers int8 weights, and a scale for each row of their input (README.md, "Dynamic
// layers").
#pragma once

#include <set>
#include <string>

#include "common/model/cnn/graph.hpp"
#include "common/model/cnn/int8_weights.hpp"

namespace hyps::cnn {

// The names of the convolutions and matrix products that are faster as dynamic layers.
std::set<std::string> dynamic_candidates(const Graph& graph);

// Replaces the candidates that are among `layers`. The result has the same inputs and outputs.
Result<Graph> with_dynamic_layers(Graph graph, const std::set<std::string>& layers,
                                  const InputMeans& means = {});

// Whether any layer multiplies 8-bit inputs by 8-bit weights.
bool has_int8_layers(const Graph& graph);

}  // namespace hyps::cnn

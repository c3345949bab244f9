// Chooses the layers that --fast computes in int8, and tests the result (services/worker/fast/
// README.md, "Choosing the layers").
#pragma once

#include <string>
#include <vector>

#include "common/model/engine/engine.hpp"
#include "services/cli/models/model_files.hpp"

namespace hyps::cli {

struct Quantised {
  cnn::Graph graph;    // It is the model's own if no layer has passed the test.
  std::string report;  // For the user.
};

// The first half of the images calibrates, and the second half tests. There may be none.
Result<Quantised> quantise(const Model& model, const std::vector<Blob>& images,
                           engine::Engine& engine);

}  // namespace hyps::cli

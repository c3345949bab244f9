// Quantises a model from sample images, and tests the result (README.md, "Calibration").
#pragma once

#include <optional>

#include "common/model/engine/engine.hpp"
#include "services/cli/models/model_files.hpp"

namespace hyps::cli {

struct Calibrated {
  std::optional<cnn::Graph> int8;  // It is empty unless it has passed the test.
  std::string report;              // For the user.
};

// The first half of the images calibrates, and the second half tests.
Result<Calibrated> calibrate(const Model& model, const std::vector<Blob>& images,
                             engine::Engine& engine);

}  // namespace hyps::cli

// The options --fast and --calibrate.
#pragma once

#include <functional>

#include "common/plan/bundle/fast.hpp"
#include "services/cli/models/model_files.hpp"

namespace hyps::cli {

struct FastOptions {
  bool is_on = false;
  std::vector<std::string> calibrate;
};

// Checks what needs no calibration.
Status check_fast(const FastOptions& options, const Model& model);

// Returns the frames of a source that is no file or folder.
using CameraFrames = std::function<Result<std::vector<Blob>>(const std::string& name)>;
Result<std::vector<Blob>> calibration_images(const FastOptions& options,
                                             const CameraFrames& camera_frames);

// Quantises the model's graph, finds the shapes that it allows, and prints what came of both. The
// result is empty without --fast.
Result<std::optional<bundle::Fast>> make_fast(const FastOptions& options, Model& model,
                                              const CameraFrames& camera_frames = {});

}  // namespace hyps::cli

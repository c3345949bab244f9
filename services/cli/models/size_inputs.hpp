// Inputs through which a detector is told the size of the image, such as orig_target_sizes.
// hyps fixes them to the size of the model's own input, and maps the boxes to the image itself.
#pragma once

#include "services/cli/models/model_files.hpp"

namespace hyps::cli {

// The DETRs of Transformers take this mask of the pixels that are not padding.
inline constexpr const char* kPixelMask = "pixel_mask";

// Makes such inputs of `model.graph` constant and loads it again. They remain inputs if the user
// gave their shape, runs an .npz file, or asks for tensors.
Status fill_size_inputs(Model& model);

}  // namespace hyps::cli

// Loads a YOLO that was exported with a fixed size at the size that --input gives.
#pragma once

#include "services/cli/models/model_files.hpp"

namespace hyps::cli {

// The graph with an input of this shape. The error says why that is not possible.
Result<cnn::Graph> resized_yolo(const Model& model, const cnn::Graph& graph,
                                const cnn::Shape& shape);

// Call it if loading with `model.given` has failed, after the YAML and the metadata are read. It
// returns `failure` if a fixed size was not the reason. On success it sets `model.is_rewritten`.
Result<cnn::Graph> load_at_other_size(Model& model, const Error& failure);

}  // namespace hyps::cli

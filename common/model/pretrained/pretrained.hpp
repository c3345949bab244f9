// Builds a graph from the config.json and the safetensors of a Hugging Face model.
#pragma once

#include <functional>
#include <string_view>
#include <vector>

#include "common/model/cnn/graph.hpp"

namespace hyps::pretrained {

// Stores converted weights outside the heap, and returns the same bytes.
using Spill = std::function<Result<Blob>(const Blob&)>;

// Errors: unsupported (the message names the architecture); invalid (the text is no such file).
Status check_architecture(std::string_view config);

// `input` is 1 x channels x height x width. If it is empty, the config decides. `classes` has a row
// from embed_tokens() for each class, and turns that model into a classifier.
// Errors: unsupported (the message names the value or the tensor); invalid; those of `spill`.
Result<cnn::Graph> build(std::string_view config, const std::vector<Blob>& safetensors,
                         const cnn::Shape& input, const Spill& spill,
                         const cnn::Tensor& classes = {});

}  // namespace hyps::pretrained

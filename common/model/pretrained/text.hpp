// SigLIP's text encoder. It runs one layer at a time, so it needs little memory.
#pragma once

#include <functional>
#include <string_view>
#include <vector>

#include "common/model/cnn/graph.hpp"

namespace hyps::pretrained {

// Replaces each tensor with the graph's output for it.
using RunLayer = std::function<Status(const cnn::Graph&, std::vector<cnn::Tensor>&)>;

// Whether this config.json is that of a model which matches images with texts.
bool reads_texts(std::string_view config);

// Returns a row of length 1 for each text, whose last token must be the end token.
// Errors: invalid, also for a text that is too long; those of `run`.
Result<cnn::Tensor> embed_tokens(std::string_view config, const std::vector<Blob>& safetensors,
                                 const std::vector<std::vector<int>>& texts, const RunLayer& run);

}  // namespace hyps::pretrained

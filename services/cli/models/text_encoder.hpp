// Runs the text half of a model that matches images with words.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "common/base/result.hpp"
#include "common/model/cnn/tensor.hpp"

namespace hyps::cli {

inline constexpr const char* kTokenizerFile = "spiece.model";

// The folder has the model's safetensors. Returns a row of length 1 for each text.
Result<cnn::Tensor> embed_texts(const std::filesystem::path& folder,
                                const std::vector<std::string>& texts);

// The names in the value of --classes. Errors: invalid.
Result<std::vector<std::string>> parse_classes(const std::string& list);
// As Transformers' pipeline does, it makes a sentence of each name.
Result<cnn::Tensor> embed_classes(const std::filesystem::path& folder,
                                  std::vector<std::string> names);

}  // namespace hyps::cli

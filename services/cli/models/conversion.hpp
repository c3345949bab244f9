// Turns a folder with config.json and safetensors into an ONNX file in the cache.
#pragma once

#include <filesystem>
#include <set>
#include <string>
#include <vector>

#include "common/model/cnn/tensor.hpp"
#include "services/cli/models/model_source.hpp"

namespace hyps::cli {

inline constexpr const char* kWeightsFile = "model.safetensors";
inline constexpr const char* kWeightsIndex = "model.safetensors.index.json";

Result<std::string> read_config(const std::filesystem::path& folder);
// kWeightsFile, or else the files that kWeightsIndex names.
Result<std::set<std::string>> weight_files_in(const std::filesystem::path& folder);
Result<std::vector<Blob>> map_weights(const std::filesystem::path& folder);

// Returns the ONNX file, which stays valid until the model is converted for another input or other
// classes, or changes. If `input` is empty, config.json decides.
Result<std::filesystem::path> convert(const ModelSource& source, const cnn::Shape& input,
                                      const std::vector<std::string>& classes);

// If the error is of the kind unsupported, it gains the commands that export the model instead.
// `origin` is its folder, or its name on Hugging Face. `config` may be empty.
Error with_export_advice(Error error, const std::string& origin, const std::string& config);

}  // namespace hyps::cli

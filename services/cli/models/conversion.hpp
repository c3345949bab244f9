// Turns a folder with config.json and safetensors into an ONNX file in the cache.
#pragma once

#include <filesystem>
#include <set>
#include <string>

#include "common/model/cnn/tensor.hpp"

namespace hyps::cli {

inline constexpr const char* kWeightsFile = "model.safetensors";
inline constexpr const char* kWeightsIndex = "model.safetensors.index.json";

Result<std::string> read_config(const std::filesystem::path& folder);
// kWeightsFile, or else the files that kWeightsIndex names.
Result<std::set<std::string>> weight_files_in(const std::filesystem::path& folder);

// Returns the ONNX file, which stays valid until the folder is converted for another input, or
// changes. If `input` is empty, config.json decides.
Result<std::filesystem::path> convert(const std::filesystem::path& folder, const cnn::Shape& input);

// If the error is of the kind unsupported, it gains the commands that export the model instead.
Error with_export_advice(Error error, const std::string& origin);

}  // namespace hyps::cli

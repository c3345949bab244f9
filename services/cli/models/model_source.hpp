// Finds the files of the model that a command names: a file, a folder or hf:OWNER/NAME.
#pragma once

#include <filesystem>
#include <string>

#include "common/base/result.hpp"

namespace hyps::cli {

struct ModelSource {
  std::string name;
  // The ONNX file. With safetensors there is none, but the settings still lie beside this path.
  std::filesystem::path file;
  bool has_safetensors = false;
  std::string commit = {};  // Only a model from Hugging Face has one.
  std::string repository = {};
};

bool names_repository(const std::string& model);
// Whether the folder has a model, as opposed to the partitions of one.
bool holds_model(const std::filesystem::path& folder);

// Downloads what is missing. A process asks the server only once for each model.
Result<ModelSource> find_model(const std::string& model);

}  // namespace hyps::cli

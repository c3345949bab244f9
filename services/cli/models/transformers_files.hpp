// The settings in the `preprocessor_config.json` and `config.json` of Hugging Face Transformers.
#pragma once

#include <filesystem>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/model/cnn/graph.hpp"

namespace hyps::cli {

inline constexpr const char* kProcessorFile = "preprocessor_config.json";
inline constexpr const char* kCombinedProcessorFile = "processor_config.json";
inline constexpr const char* kConfigFile = "config.json";

struct TransformersFiles {
  using Keys = std::map<std::string, std::string>;  // As a YAML file would state them.

  Keys geometry;  // These keys only make sense together. geometry_for() adds the size.
  Keys values;
  Keys task;
  std::string labels;  // One per line.
  std::int64_t channels = 3;
  std::int64_t height = 0;
  std::int64_t width = 0;
  std::int64_t side = 0;  // Before the crop, or 0 if there is none.
  const char* processor_file = kProcessorFile;
  std::vector<std::string> unknown_steps;
  std::string model_type;
  long major_version = 0;
  bool is_bilinear = true;  // Whether the library resizes as hyps does.

  // For an input with open axes; nothing if the files do not determine them.
  [[nodiscard]] std::optional<cnn::Shape> shape_of(const cnn::Value& open) const;
  // The model may have been exported at another size, of which the crop is then the same share.
  [[nodiscard]] Keys geometry_for(const cnn::Shape& input) const;
};

// Looks beside the model, or above a folder named `onnx`. A file that is not understood is ignored
// with a warning.
TransformersFiles read_transformers_files(const std::filesystem::path& model,
                                          std::vector<std::string>& warnings);

}  // namespace hyps::cli

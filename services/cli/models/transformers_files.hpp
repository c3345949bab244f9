// The settings in the JSON files that Transformers and timm save beside a model.
#pragma once

#include <cstdint>
#include <filesystem>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/base/result.hpp"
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
  double side = 0;  // Before the crop, and not yet rounded down. It is 0 if there is no crop.
  // If it is positive, the library keeps each image's proportions, and this limits the longer side.
  // Both `height` and `width` are then the shorter side.
  std::int64_t max_side = 0;
  const char* processor_file = kProcessorFile;
  // What hyps cannot read or apply. The members above hold the rest.
  std::vector<std::string> problems;
  std::string model_type;
  long major_version = 0;

  // For a network that can adapt to each image's shape. The others get a letterbox.
  // REQUIRES: max_side is positive.
  void keep_proportions();
  // Whether the only input is an image as these libraries make it.
  [[nodiscard]] bool apply_to(const std::vector<cnn::Value>& inputs) const;
  // The problems are an error if the files apply, unless the user's YAML takes their place.
  [[nodiscard]] Status check(const std::vector<cnn::Value>& inputs, const std::string& yaml) const;
  // For an input with open axes; nothing if the files do not determine them.
  [[nodiscard]] std::optional<cnn::Shape> shape_of(const cnn::Value& open) const;
  // The model may have been exported at another size, of which the crop is then the same share.
  [[nodiscard]] Keys geometry_for(const cnn::Shape& input) const;
};

// Looks for each file beside the model, and then above a folder named `onnx`.
TransformersFiles read_transformers_files(const std::filesystem::path& model);

}  // namespace hyps::cli

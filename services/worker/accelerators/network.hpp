// What hyps does before and after a network that a server computes.
#pragma once

#include <filesystem>

#include "common/vision/answer/answer.hpp"
#include "common/vision/image/region.hpp"

namespace hyps::accelerators {

// One way of turning an image into a server's tensor.
struct Format {
  std::string name;  // Such as "uint8 NHWC RGB".
  image::Preprocess settings;
  cnn::Value input;
};

struct Network {
  std::vector<Format> formats;  // The model's own comes first.
  std::vector<cnn::Value> outputs;
  answer::Reader reader;

  // Adds what the bundle knows. Errors: unsupported, if the model needs more than one image.
  Status read(const std::filesystem::path& bundle, const std::string& kind);
  [[nodiscard]] bool is_complete() const { return !formats.empty() && !outputs.empty(); }
};

std::vector<Format> formats_for(const image::Preprocess& settings, const cnn::Value& input);

}  // namespace hyps::accelerators

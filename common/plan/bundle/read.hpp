// Reads a bundle (README.md).
#pragma once

#include <filesystem>
#include <optional>
#include <string>
#include <variant>

#include "common/base/result.hpp"
#include "common/model/cnn/graph.hpp"
#include "common/plan/bundle/fast.hpp"
#include "common/plan/bundle/manifest.hpp"
#include "common/plan/bundle/step.hpp"
#include "common/vision/answer/answer.hpp"
#include "common/vision/image/image.hpp"

namespace hyps::bundle {

struct Bundle {
  Manifest manifest;
  // A partition with layers has a graph, ingest has the preprocessing, and report has the reader.
  // In a plan with regions, ingest, the joins and report have a step instead.
  std::variant<cnn::Graph, image::Preprocess, answer::Reader, Step> content;
  // The preprocessing of a region, of a fast network, or of a partition that decodes the image.
  std::optional<image::Preprocess> reading = {};
  // If the tile can reuse overlaps, this second graph takes them as further inputs.
  std::optional<cnn::Graph> reusing = {};
  answer::Reader reader = {};  // Only a region and a fast network have this.
  std::optional<Fast> fast = {};
  // A part of a split model with --fast has this. It names the outputs to round to fp16.
  std::optional<std::vector<std::string>> rounded = {};
};

// `kind` as in partition::to_string(Kind); a manifest that says otherwise is an error. The folder
// may be removed afterwards. `keep_fp16`: weights as onnx::load_keeping_fp16() gives them.
Result<Bundle> read(const std::filesystem::path& dir, const std::string& kind,
                    bool keep_fp16 = false);

}  // namespace hyps::bundle

// Writes a partition as a bundle (README.md).
#pragma once

#include <filesystem>
#include <string>

#include "common/base/result.hpp"
#include "common/cluster/protocol/model_spec.hpp"
#include "common/model/cnn/graph.hpp"
#include "common/plan/bundle/fast.hpp"
#include "common/plan/partition/plan.hpp"
#include "common/vision/answer/answer.hpp"
#include "common/vision/image/image.hpp"

namespace hyps::bundle {

// What a model has besides its network.
struct Extras {
  std::string labels = {};  // The content of labels.txt.
  protocol::ModelSpec spec = {};
  bool separate_weights = false;  // The model has a file for each large weight (onnx::WeightFiles).
  std::optional<Fast> fast = {};
};

// Errors: invalid, if the settings are wrong or do not go with the graph.
Result<answer::Reader> reader_of(const cnn::Graph& graph, const Extras& extras);
Result<image::Preprocess> preprocess_of(const cnn::Graph& graph, const Extras& extras);

// What a partition does besides computing layers. Each role includes those before it.
enum class Role { reads_images, reports, runs_fast };
// Writes model.json, with only the settings that a worker needs, and the files that the role needs.
Status write_settings(const cnn::Graph& graph, const Extras& extras, Role role,
                      const std::filesystem::path& dir);

// Writes `model.onnx` and its weights.
Status write_graph(const cnn::Graph& network, const Extras& extras,
                   const std::filesystem::path& dir);

// Whether the plan needs partition::add_picture(). Errors: invalid, if the settings are wrong or do
// not go with the graph.
Result<bool> wants_picture(const cnn::Graph& graph, const Extras& extras);

// `dir` is created; files of the same names in it are replaced.
// REQUIRES: infer_shapes succeeded on the graph, and the plan is one of it.
Status write(const cnn::Graph& graph, const partition::Plan& plan, const partition::Partition& part,
             const Extras& extras, const std::filesystem::path& dir);

}  // namespace hyps::bundle

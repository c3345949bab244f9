// Writes a partition as a bundle (README.md).
#pragma once

#include <filesystem>
#include <string>

#include "common/base/result.hpp"
#include "common/model/cnn/graph.hpp"
#include "common/plan/bundle/fast.hpp"
#include "common/plan/bundle/manifest.hpp"
#include "common/plan/partition/plan.hpp"
#include "common/vision/answer/answer.hpp"

namespace hyps::bundle {

// What came with the model, as text; empty: none was given.
struct Extras {
  std::string labels;      // labels.txt
  std::string preprocess;  // preprocess.yaml: how pictures and outputs are read; empty: ImageNet's
                           // usual
  bool half_weights = false;      // weights that are halves take half the room (onnx::Precision)
  bool separate_weights = false;  // The model has a file for each large weight (onnx::WeightFiles).
  std::optional<Fast> fast = {};
};

// Errors: invalid, if the settings are wrong or do not go with the graph.
Result<answer::Reader> reader_of(const cnn::Graph& graph, const Extras& extras);
// Writes the files from which that reader is read again.
Status write_report(const cnn::Graph& graph, const Extras& extras,
                    const std::filesystem::path& dir);

// Writes `model.onnx` and its weights.
Status write_graph(const cnn::Graph& network, const Extras& extras,
                   const std::filesystem::path& dir);

// Whether these need the `picture` capability; the plan needs partition::add_picture()
// then. Errors: invalid, if they are wrong or do not go with the graph.
Result<bool> wants_picture(const cnn::Graph& graph, const Extras& extras);

// Of what write() would write.
Manifest manifest_of(const cnn::Graph& graph, const partition::Plan& plan,
                     const partition::Partition& part);

// `dir` is created; files of the same names in it are replaced.
// REQUIRES: infer_shapes succeeded on the graph, and the plan is one of it.
Status write(const cnn::Graph& graph, const partition::Plan& plan, const partition::Partition& part,
             const Extras& extras, const std::filesystem::path& dir);

}  // namespace hyps::bundle

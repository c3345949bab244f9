// Layers a model's settings: the defaults of its family, then its metadata, then its YAML file.
#pragma once

#include <string>
#include <vector>

#include "common/vision/answer/answer.hpp"
#include "common/vision/answer/metadata.hpp"
#include "common/vision/answer/preprocessing.hpp"

namespace hyps::answer {

struct Resolved : Preprocessing {
  Reader reader;          // Without labels.
  bool inferred = false;  // The YAML sets neither `task` nor `detector`.
  // Those of `detector` and `anchors` that neither the YAML nor the metadata determines.
  std::vector<std::string> guessed;
  std::vector<std::string> warnings;  // Each names the keys that would settle it.
};

// `label_count` is the number of lines in the labels file, or 0.
Result<Resolved> resolve(const cnn::Graph& graph, Metadata metadata, const std::string& yaml,
                         std::size_t label_count);

}  // namespace hyps::answer

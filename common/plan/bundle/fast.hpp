// What `--fast` adds to a deployed model's files, and to the bundle of its uncut network.
#pragma once

#include <filesystem>
#include <optional>

#include "common/cluster/protocol/model_spec.hpp"
#include "common/model/cnn/graph.hpp"

namespace hyps::bundle {

struct Fast {
  int stride = 0;  // The input may shrink in steps of this many pixels. 0 keeps its shape.
  // Releases up to 0.7.0 stored a calibrated network beside the float one, for which they planned.
  std::optional<cnn::Graph> int8 = {};
};

// Writes the quantised network, if there is one, and enters the rest into `spec`.
Status write_fast(const Fast& fast, const std::filesystem::path& folder, protocol::ModelSpec& spec);
// The result is empty without `spec.fast`. `network` is the model in float.
Result<std::optional<Fast>> read_fast(const std::filesystem::path& folder,
                                      const protocol::ModelSpec& spec, const cnn::Graph& network);

}  // namespace hyps::bundle

// What `--fast` adds to a deployed model's files, and to the bundle of its uncut network.
#pragma once

#include <filesystem>
#include <optional>

#include "common/model/cnn/graph.hpp"

namespace hyps::bundle {

struct Fast {
  int stride = 0;  // The input may shrink in steps of this many pixels. 0 keeps its shape.
  std::optional<cnn::Graph> int8 = {};  // The network, quantised and tested by the client.
};

Status write_fast(const Fast& fast, const std::filesystem::path& folder);
// It is empty if the folder has no such files. `network` is the model in float.
Result<std::optional<Fast>> read_fast(const std::filesystem::path& folder,
                                      const cnn::Graph& network);

}  // namespace hyps::bundle

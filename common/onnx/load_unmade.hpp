// Loading for who needs the weights one after another, to pack them into a file, or not at all.
#pragma once

#include <filesystem>

#include "common/base/result.hpp"
#include "common/cnn/graph.hpp"

namespace hyps::onnx {

// As load(), of a file that save() wrote. Large halves that are only multiplied with are no floats
// yet: make_floats() (common/base/widened.hpp) is to be called before any of them is read.
// Planning, partitioning and save() accept such a graph: they read weights with for_each_chunk().
Result<cnn::Graph> load_unmade(const std::filesystem::path& file);

}  // namespace hyps::onnx

// What an ONNX file declares about itself, whether or not hyps can run it.
#pragma once

#include <filesystem>
#include <map>
#include <string>
#include <vector>

#include "common/base/result.hpp"

namespace hyps::onnx {

// Reads metadata_props without parsing the graph. Stops at damage, which load() reports.
std::map<std::string, std::string> read_metadata(const std::filesystem::path& file);

struct DeclaredValue {
  std::string name;
  std::string type;
  std::vector<std::int64_t> shape;  // Open extents are -1.
};
struct Signature {
  std::vector<DeclaredValue> inputs;
  std::vector<DeclaredValue> outputs;
};
Result<Signature> read_signature(const std::filesystem::path& file);

}  // namespace hyps::onnx

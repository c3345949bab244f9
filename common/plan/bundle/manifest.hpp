// manifest.json of a bundle: what the partition takes and gives.
#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "common/base/result.hpp"
#include "common/model/cnn/graph.hpp"

namespace hyps::bundle {

struct Manifest {
  std::string kind;  // partition::to_string(Kind)
  std::string partition;
  std::vector<cnn::Value> inputs;
  std::vector<cnn::Value> outputs;
  std::int64_t memory_bytes = 0;
  // What the network takes, where only some rows of it are made of the picture here, or none.
  std::optional<cnn::Value> network_input = {};
  cnn::Precision precision = cnn::Precision::fp32;
  bool adapts = false;  // As in cnn::Graph.
};

Status write_manifest(const Manifest& manifest, const std::filesystem::path& file);
Result<Manifest> read_manifest(const std::filesystem::path& file);

}  // namespace hyps::bundle

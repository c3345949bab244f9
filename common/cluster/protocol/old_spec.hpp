// Converts the models and bundles of releases before 0.8.0, which have no model.json.
#pragma once

#include <array>
#include <map>
#include <string>

#include "common/base/result.hpp"
#include "common/cluster/protocol/model_spec.hpp"

namespace hyps::protocol {

// The files that model.json replaces.
inline constexpr std::array kOldSettingsFiles{
    "preprocess.yaml", "reading.yaml", "detector.yaml", "task.yaml",   "reader.yaml",
    "probability.txt", "guesses.txt",  "variant.txt",   "inputs.json", "fast.json",
    "regions.json",    "keep-newest",  "half-weights",  "any-zone"};
using OldFiles = std::map<std::string, std::string>;  // The contents, by name.

// The settings that the hub's record of a model had. A bundle or a second model has no record.
struct OldRecord {
  std::string options = {};  // It is JSON, or empty before 0.3.0.
  std::string plan_json = {};
  std::string replication = {};
  std::string objective = {};
};

// Errors: invalid.
Result<ModelSpec> convert_spec(const OldFiles& files, const OldRecord& record = {});

}  // namespace hyps::protocol

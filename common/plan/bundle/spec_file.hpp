// Reads model.json, and the other small files, from the folder of a model or a bundle.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "common/base/result.hpp"
#include "common/cluster/protocol/model_spec.hpp"
#include "common/model/cnn/graph.hpp"
#include "common/vision/answer/answer.hpp"

namespace hyps::bundle {

// The text is empty if there is no such file.
Result<std::string> text_if_present(const std::filesystem::path& file);

// Converts the files of an earlier release if the folder has no model.json.
Result<protocol::ModelSpec> read_spec(const std::filesystem::path& folder);

// Errors: invalid, if the settings are malformed.
Result<answer::Reader> parse_reader(const protocol::ModelSpec& spec, const std::string& labels,
                                    const std::vector<cnn::Value>& outputs);

}  // namespace hyps::bundle

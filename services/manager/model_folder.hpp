// Reads a model from the folder into which its files were fetched (README.md, "A model's files").
#pragma once

#include <filesystem>

#include "common/cluster/protocol/model_spec.hpp"
#include "common/plan/bundle/pipeline.hpp"

namespace hyps::manager {

Result<bundle::Stage> read_stage(const std::filesystem::path& folder,
                                 const protocol::ModelSpec& spec);
// Also reads its second models, whose files it moves into folders of their own.
Result<bundle::Pipeline> read_pipeline(const std::filesystem::path& folder,
                                       const protocol::ModelSpec& spec);

}  // namespace hyps::manager

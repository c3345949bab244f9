// The options for windows and second models, and running such a model in this process.
#pragma once

#include "common/plan/bundle/pipeline.hpp"
#include "services/cli/models/local_run.hpp"
#include "services/cli/models/model_files.hpp"

namespace hyps::cli {

// Only the members for regions are used. Without `windows`, the model's YAML decides.
struct PipelineOptions : protocol::ModelOptions {
  // As in regions::Windows.
  [[nodiscard]] std::string windows_of(const Model& model) const;
  [[nodiscard]] bool apply_to(const Model& model) const {
    return !then.empty() || !windows_of(model).empty();
  }
};

// Checks all that does not depend on the second models themselves.
Status check_pipeline_options(const PipelineOptions& options, const Model& model);

// Runs the bundles that a cluster would run. Each second model is a file.
Result<FolderResult> run_pipeline(const PipelineOptions& options, const Model& model,
                                  std::optional<bundle::Fast> fast, engine::Engine& engine);

}  // namespace hyps::cli

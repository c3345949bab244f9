// The options for windows and second models, and running such a model in this process.
#pragma once

#include "common/plan/bundle/pipeline.hpp"
#include "services/cli/models/local_run.hpp"
#include "services/cli/models/model_files.hpp"

namespace hyps::cli {

struct PipelineOptions {
  std::string windows;  // If it is empty, the model's YAML decides.
  std::vector<std::string> then;
  int max_crops = protocol::ModelSpec().max_crops;

  [[nodiscard]] std::vector<regions::Crops> crops() const {
    return bundle::crops_of(then, max_crops);
  }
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

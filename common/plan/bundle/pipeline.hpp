// A detector with its windows and second models: their plan, and its bundles.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "common/plan/bundle/write.hpp"
#include "common/vision/regions/regions.hpp"

namespace hyps::bundle {

struct Stage {
  cnn::Graph graph;
  Extras extras;
  regions::Crops crops = {};  // Unused for the first model.
};

struct Pipeline {
  std::string windows;        // As in regions::Windows.
  std::vector<Stage> stages;  // The detector first, and each model before those that it feeds.
};

// Parses each MODEL[:LABEL,…] of `then`. The model may be a path.
std::vector<regions::Crops> crops_of(const std::vector<std::string>& then, int max_crops);

// Errors: invalid, with the reason why the models do not fit together.
Result<partition::Plan> plan_pipeline(const Pipeline& pipeline, const std::string& name,
                                      const partition::Replication& replication);

// Writes each partition's bundle into a folder of its name. REQUIRES: the plan is the pipeline's.
Status write_pipeline(const Pipeline& pipeline, const partition::Plan& plan,
                      const std::filesystem::path& folder);

}  // namespace hyps::bundle

// Searches for a detector's settings by running it on a photo (common/vision/answer/README.md).
#pragma once

#include <string>
#include <vector>

#include "common/model/engine/engine.hpp"
#include "services/cli/models/model_files.hpp"

namespace hyps::cli {

struct RatedSettings {
  std::string yaml;
  double rating = 0;  // From 0 to 1, for the boxes that they find.
  double prior = 1;   // Below 1 for settings that are unusual in their family.
};

// Returns the settings that find something, by descending product of rating and prior. `network`
// is the compiled model, and `known` has objects on the photo that the settings must find.
Result<std::vector<RatedSettings>> search_settings(const Model& model, engine::Executable& network,
                                                   const Blob& photo, std::vector<Box> known);

}  // namespace hyps::cli

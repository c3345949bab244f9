// Images whose answer is known, for spot checks: what the whole model makes of them, computed in
// this process.
#pragma once

#include <string>
#include <vector>

#include "services/cli/cluster/deployment.hpp"
#include "services/cli/models/model_files.hpp"

namespace hyps::cli {

// Each image, and a file made in `scratch` of what is known of it.
Status add_known(const Model& model, const std::vector<std::string>& images,
                 const std::filesystem::path& scratch, Files& files);

}  // namespace hyps::cli

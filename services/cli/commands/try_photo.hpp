// hyps inspect --try: prints and draws the best settings that the search finds.
#pragma once

#include <string>

#include "services/cli/cli.hpp"
#include "services/cli/models/model_files.hpp"

namespace hyps::cli {

// Returns the exit code, which is kBadResult if no settings are convincing.
Result<int> try_photo(const Cli& cli, const ModelFiles& files, const std::string& photo,
                      const std::vector<std::string>& boxes, const std::string& folder);

}  // namespace hyps::cli

#pragma once

#include "services/cli/cli.hpp"

namespace hyps::cli {

// Runs `hyps camera list` and `hyps get cameras`.
Result<int> list_cameras(const Cli& cli);

}  // namespace hyps::cli

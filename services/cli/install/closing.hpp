// Converts the open cluster of a release before 0.8.0, or one with hand-edited passwords.
#pragma once

#include <string>

#include "common/base/result.hpp"
#include "services/cli/cli.hpp"

namespace hyps::cli {

// Whether this machine has the settings of a hub without a certificate.
bool has_open_hub();
// Call it before the broker is closed. It makes this machine the only control node.
Status prepare_closing();
// Call it once the cluster runs. It returns what the user has to do now.
std::string finish_closing(const Cli& cli);

}  // namespace hyps::cli

// Explains idle workers and disk wear, for `hyps deploy`, `hyps get status` and the dashboard.
#pragma once

#include <string>
#include <vector>

#include "services/hub/state/state.hpp"

namespace hyps::hub {

// Each sentence names a waste of workers or of the disk, and the command that ends it.
std::vector<std::string> advice_of(const State& s);

}  // namespace hyps::hub

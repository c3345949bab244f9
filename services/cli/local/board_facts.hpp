// What `hyps bench --report` says about this machine. It names no host, address or serial number.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "common/model/engine/cpus.hpp"

namespace hyps::cli {

// Names and values, in the order in which they are shown. A fact that cannot be read is "unknown".
using BoardFacts = std::vector<std::pair<std::string, std::string>>;
BoardFacts board_facts(const engine::FileReader& read);

}  // namespace hyps::cli

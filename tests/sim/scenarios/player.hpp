// Plays a scenario (README.md).
#pragma once

#include <cstdint>
#include <string>

namespace hyps::sim {

// Returns the lines that belong after `----`. Throws std::exception if the script is invalid.
std::string play(const std::string& script, std::uint64_t seed, bool prints_log);

}  // namespace hyps::sim

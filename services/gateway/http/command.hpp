// Runs the `hyps` program that is installed beside the gateway.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "common/base/result.hpp"
#include "common/base/time.hpp"

namespace hyps::gateway {

struct HypsCommand {
  std::vector<std::string> arguments;
  std::vector<std::string> environment = {};  // NAME=VALUE. Only LD_LIBRARY_PATH is inherited.
  std::filesystem::path folder = "/";
  Milliseconds timeout{90'000};
};

// Returns what the command printed, on both streams. If it fails, that is the error's message.
// It is killed after the timeout, and when the gateway stops.
Result<std::string> run_hyps(HypsCommand command);

}  // namespace hyps::gateway

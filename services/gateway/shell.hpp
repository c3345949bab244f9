#pragma once

#include <atomic>

#include "services/gateway/options.hpp"

namespace hyps::gateway {

// Connects to the broker, and serves HTTP and cameras until `stopped` is set.
Status serve(const Options& options, const std::atomic<bool>& stopped);

}  // namespace hyps::gateway

// What time it is, and whether this process was asked to stop.
#pragma once

#include <atomic>

#include "common/base/time.hpp"

namespace hyps::runtime {

Now now();

// True once SIGTERM or SIGINT arrived. install_signal_handlers() also ignores SIGPIPE.
const std::atomic<bool>& stop_requested();
void install_signal_handlers();

}  // namespace hyps::runtime

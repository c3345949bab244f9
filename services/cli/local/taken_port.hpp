// Whether a broker could listen on a port: else it would not start, and whoever has the port would
// be taken for it.
#pragma once

#include <string>

#include "common/base/result.hpp"

namespace hyps::cli {

// `address`: "127.0.0.1", or "0.0.0.0" for all. `advice`: what to do where the port is taken.
// Errors: io.
Status check_port(int port, const char* address, const std::string& advice);

}  // namespace hyps::cli

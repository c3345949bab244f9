// Explains a failed TLS connection. Paho reports only that it failed.
#pragma once

#include <string>

#include "common/cluster/transport/bus.hpp"

namespace hyps::bus {

// Every diagnosis starts with this text.
inline constexpr const char* kTlsFailure = "TLS failed: ";

// Repeats the handshake, for at most two seconds, and returns the cause and the remedy. Returns an
// empty string if TLS is not used or no certificate is at fault.
std::string diagnose_tls(const MqttOptions& options);

}  // namespace hyps::bus

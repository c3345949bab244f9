// Connects to cameras over TLS, and judges their certificates. Callers must ignore SIGPIPE.
#pragma once

#include <memory>
#include <stop_token>
#include <string>

#include "common/base/result.hpp"
#include "common/cluster/http/socket.hpp"
#include "common/vision/video/address.hpp"

namespace hyps::video {

struct TlsConnection {
  std::unique_ptr<http::Socket> socket;  // Nothing has been sent on it.
  std::string fingerprint;               // The certificate's SHA-256, in lower-case hexadecimal.
  bool is_trusted = false;               // The system's authorities vouch for it under this host.

  // What a later connection is compared with.
  [[nodiscard]] std::string pin() const { return is_trusted ? kTrustedCertificate : fingerprint; }
};

// It accepts any certificate, and returns promptly once `stop` is requested. Errors: disconnected.
Result<TlsConnection> connect_tls(const Endpoint& server, const std::stop_token& stop);

}  // namespace hyps::video

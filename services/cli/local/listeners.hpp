// The settings with which Mosquitto obeys an access policy. These functions are pure.
#pragma once

#include <string>

#include "common/base/result.hpp"
#include "common/cluster/security/policy.hpp"

namespace hyps::cli {

inline constexpr int kCertificatePort = 8883;
inline constexpr int kTlsPasswordPort = 8884;

// Replaces the listeners and the authentication in the mosquitto.conf `text`, and keeps the rest.
// The text may itself have been generated, by any release. `folder` is the authority's.
Result<std::string> closed_settings(const std::string& text, const std::string& folder,
                                    const std::string& plugin, const certs::Policy& policy);

}  // namespace hyps::cli

// Tells a client how to connect to a closed cluster, in commands that work when they are pasted.
#pragma once

#include <filesystem>
#include <string>

#include "common/base/result.hpp"
#include "common/cluster/security/policy.hpp"
#include "services/cli/cli.hpp"
#include "services/cli/cluster/authority.hpp"

namespace hyps::cli {

struct AccessRequest {
  std::string folder = kCertificates;
  std::string name = certs::kSharedUser;
  // These are as the client sees them. Empty values and zeros are found on this machine.
  std::string host = {};
  int port = 0;
  int http_port = 0;
  std::string image = "photo.jpg";
  std::string authority_file = {};
  bool wants_link = true;
};

// The name of the key under which the hub knows a client's password.
inline std::string key_of_password(const std::string& name) { return "password-" + name; }

// Returns the instructions as text or JSON. It also stores each password in the hub, as a key for
// the HTTP API. If the hub is away, the instructions lack that key and the link, and say so.
Result<std::string> access_instructions(const Cli& cli, AccessRequest request);

// Lists what anybody could have read or added while the cluster was open. It is empty if there is
// nothing.
Result<std::string> exposed_secrets(const Cli& cli);

}  // namespace hyps::cli

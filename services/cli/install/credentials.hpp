// The certificates of an installed machine, and the settings with which its services use them.
#pragma once

#include <filesystem>
#include <string>

#include "common/base/result.hpp"
#include "services/cli/cli.hpp"
#include "services/cli/cluster/authority.hpp"
#include "services/cli/local/settings.hpp"

namespace hyps::cli {

// The gateway's unit can read this folder, but not the one with the worker's key.
inline constexpr const char* kGatewayFolder = "/etc/hyps/gateway";

bool has_own_file(const std::string& name);  // Below kCertificates.
std::filesystem::path own_certificate_of(const std::string& holder);
// This process connects with that certificate from now on.
void act_as(const std::filesystem::path& certificate);

// They also remove the password of an earlier release.
Settings connection_settings(const std::string& host, int port,
                             const std::filesystem::path& certificate, Settings more = {});

struct OwnBroker {
  std::string worker;  // The name in the certificate of this machine's worker.
  int port = 0;        // For services.
  bool is_secure = false;
  bool is_new = false;  // It has other settings or another certificate, and must restart.

  [[nodiscard]] Settings settings_for(const std::filesystem::path& certificate,
                                      Settings more = {}) const {
    return connection_settings("127.0.0.1", port, certificate, std::move(more));
  }
};
// Prepares the authority, the worker's certificate and the broker's settings. This process, and
// the user who has called sudo, are then that broker's operator.
Result<OwnBroker> close_broker(Cli& cli, const std::string& worker, const AccessChoices& choices);

// Returns the absolute path of a folder from `hyps certs issue`.
Result<std::filesystem::path> find_identity(const std::filesystem::path& folder);
// Copies such a folder into `parent`, and returns the path of its certificate there.
Result<std::filesystem::path> install_identity(const std::filesystem::path& folder,
                                               const std::filesystem::path& parent);
// Copies what all control nodes share. Returns whether the broker's certificate has changed.
Result<bool> install_cluster_certificates(const std::filesystem::path& from);
// Renames kCertificates if it belongs to another cluster than `identity`.
Status set_other_authority_aside(const std::filesystem::path& identity);

// A gateway has an operator's certificate anyway, so root and the user who has called sudo get it.
Status share_gateways_operator(const std::filesystem::path& gateway_certificate);
void forget_operator();

}  // namespace hyps::cli

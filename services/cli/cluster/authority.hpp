// The cluster's authority (common/cluster/security), with the passwords and the access policy that
// go with it. Each change writes the policy again, and the brokers obey it within seconds.
#pragma once

#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "common/cluster/security/certs.hpp"
#include "common/cluster/security/policy.hpp"

namespace hyps::cli {

inline constexpr const char* kCertificates = "/etc/hyps/certs";
// Root's certificate on a machine that has a gateway, but no hub.
inline constexpr const char* kJoinedOperator = "/etc/hyps/operator";
inline constexpr int kCertificateDays = 3650;

// What is not given stays as it is.
struct AccessChoices {
  std::optional<certs::Passwords> passwords = {};  // A cluster with TLS cannot return to plain.
  std::optional<bool> admits_tls_1_2 = {};
  std::optional<bool> admits_anonymous = {};
  std::vector<std::string> hosts = {};  // Further names and addresses of the broker.
  int days = kCertificateDays;
};

// Creates the authority with the certificates of the broker, hub, manager, voter, gateway and
// operator, or brings one of any release up to date. It also works without ca.key, as long as the
// choices change nothing.
Status prepare_authority(const std::filesystem::path& folder, const AccessChoices& choices = {});
// Fails if certificates for these holders, or these other files, would replace files in the folder
// that are not from hyps. A folder belongs to hyps if its ca.crt does.
Status check_certificate_outputs(const std::filesystem::path& folder,
                                 const std::vector<std::string>& holders,
                                 const std::vector<std::string>& files);
// Writes FOLDER/mosquitto.conf for the folder's policy, with the other settings of the file `base`.
// Returns whether that has changed the file.
Result<bool> write_broker_settings(const std::filesystem::path& folder,
                                   const std::filesystem::path& base);

// Its errors say what to do if the folder has no authority, or one that has yet to be upgraded.
Result<certs::Policy> policy_of_authority(const std::filesystem::path& folder);
// The first port in FOLDER/mosquitto.conf.
Result<int> broker_port_in(const std::filesystem::path& folder);

// A user called "out" could write on hyps/w/input/out, which is a worker's.
Status check_holder(const std::string& name);
// An empty kind: what the name begins with, else a user. Returns the kind.
Result<std::string> issue_certificate(const std::filesystem::path& folder, certs::Identity identity,
                                      int days = kCertificateDays);
// Reissues the broker's certificate if it lacks one of `hosts`, or a name or address of this
// machine. Returns whether it did.
Result<bool> renew_broker_certificate(const std::filesystem::path& folder,
                                      const std::vector<std::string>& hosts = {});
Status revoke_certificates(const std::filesystem::path& folder, const std::string& name);

// A name that has a password keeps it. An empty role is its present one, or else that of a user.
Status add_client(const std::filesystem::path& folder, certs::Holder holder);
Status revoke_client(const std::filesystem::path& folder, const std::string& name);

}  // namespace hyps::cli

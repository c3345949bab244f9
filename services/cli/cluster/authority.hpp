// The cluster's authority (common/cluster/security) with the access list that goes with it.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "common/cluster/messaging/access.hpp"
#include "common/cluster/security/certs.hpp"

namespace hyps::cli {

inline constexpr const char* kCertificates = "/etc/hyps/certs";
inline constexpr int kCertificateDays = 3650;

// With certificates of broker, hub, manager, voter and operator. `hosts`: more names and addresses
// of the broker.
Status make_authority(const std::filesystem::path& folder, std::vector<std::string> hosts,
                      int days = kCertificateDays);
// A user called "out" could write on hyps/w/input/out, which is a worker's.
Status check_holder(const std::string& name);
// Fails unless the holder's models, if it has any, really restrict it.
Status check_models(const bus::Holder& holder);
// An empty kind: what the name begins with, else a user. Returns the kind.
Result<std::string> issue_certificate(const std::filesystem::path& folder, certs::Identity identity,
                                      int days = kCertificateDays);
// Reissues the broker's certificate if it lacks a name or address of this machine. Returns whether
// it did.
Result<bool> renew_broker_certificate(const std::filesystem::path& folder);
// Gives the gateways of earlier releases their certificates for logins, and warns of holders whose
// models do not restrict them. Returns the lines that the folder's access list lacks for the
// former.
Result<std::string> upgrade_certificates(const std::filesystem::path& folder);
Status revoke_certificates(const std::filesystem::path& folder, const std::string& name);

}  // namespace hyps::cli

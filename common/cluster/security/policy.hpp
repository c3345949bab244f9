// The access policy: the broker's access list and revocation list in one file that the authority
// has signed, so that a service without root's rights can carry it to another machine.
#pragma once

#include <filesystem>
#include <string>
#include <string_view>

#include "common/base/result.hpp"

namespace hyps::certs {

inline constexpr const char* kPolicyFile = "policy";
inline constexpr std::size_t kMaxPolicyBytes = 4U << 20U;

// Signs the folder's `acl` and `revoked.crl` with its `ca.key`, under a higher version.
Status write_policy(const std::filesystem::path& folder);

// A later policy's version compares greater. It is empty for an empty policy, and not verified.
std::string policy_version(std::string_view policy);

enum class PolicyChange { none, access_list, revocations };
// Writes the policy and its two files into the folder, unless that has this version or a later one.
// Errors: invalid, unless the folder's `ca.crt` has signed it; io.
Result<PolicyChange> install_policy(const std::filesystem::path& folder, std::string_view policy);

}  // namespace hyps::certs

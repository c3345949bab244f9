// Reads the access list and the revocation list that releases before 0.8.0 kept for Mosquitto.
#pragma once

#include <filesystem>

#include "common/base/result.hpp"
#include "common/cluster/security/policy.hpp"

namespace hyps::cli {

inline constexpr const char* kAccessListFile = "acl";

// On a control node without the authority, these lists are the only record of the holders.
Result<certs::Policy> policy_of_access_list(const std::filesystem::path& folder);
// Call it once the folder has a policy.
void remove_access_list(const std::filesystem::path& folder);

}  // namespace hyps::cli

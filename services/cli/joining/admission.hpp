// Decides which certificates a machine with a token gets, and issues them.
#pragma once

#include <array>
#include <filesystem>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.hpp"
#include "services/cli/joining/tokens.hpp"

namespace hyps::cli {

// All control nodes have the same certificates of these.
inline constexpr std::array kSharedHolders{"broker", "hub", "manager", "voter", "operator"};
inline std::string gateway_of(const std::string& machine) { return machine + "-gateway"; }

struct JoinRequest {
  std::string secret;
  std::string name;
  JoinZone zone = JoinZone::open;  // The least that the machine accepts.
  // These show that a name is already the machine's. Both are results of proof_of().
  std::string claim = {};               // Of a random value that it has stored before asking.
  std::vector<std::string> keys = {};   // Of the private keys that it has.
  std::vector<std::string> hosts = {};  // A control node's names and addresses.
};

struct JoinGrant {
  JoinZone zone = JoinZone::open;
  std::map<std::string, std::string> files;  // By their paths in the authority's folder.
};

std::string encode(const JoinRequest& request);
std::string encode(const JoinGrant& grant);
Result<JoinRequest> decode_join_request(std::string_view text);
// It refuses a path that would leave its folder.
Result<JoinGrant> decode_join_grant(std::string_view text);

// It differs between clusters, so that one cannot present it to another.
std::string proof_of(const std::string& secret, const std::string& authority);

// Refuses the names that would collide with a role, or with a file of the authority.
Status check_machine_name(const std::string& name);

// Calls for one folder must not overlap.
Result<JoinGrant> admit_machine(const std::filesystem::path& folder, const JoinRequest& request,
                                const Moment& now);

}  // namespace hyps::cli

// The access policy: who may connect to the broker, and in which role. The authority signs it, so
// that a service without root's rights can carry it to another control node.
#pragma once

#include <array>
#include <cstdint>
#include <filesystem>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/enum_names.hpp"
#include "common/base/result.hpp"

namespace hyps::certs {

// It has a folder of its own below the authority's, so that a container can mount it.
inline constexpr const char* kPolicyFile = "hyps-access/policy";
// A hub leaves another node's policy under this name in the broker's lasting folder.
inline constexpr const char* kReceivedPolicyFile = "policy";
// If the policy has this user, it stands for every client without a password.
inline constexpr const char* kAnonymous = "anonymous";
inline constexpr const char* kSharedUser = "app";  // Every cluster has this password at first.

struct Holder {
  std::string name;  // It stands for NAME in topics. A service's connections all have the same.
  std::string role;
  std::vector<std::string> models = {};  // Empty for all.
  std::string password_hash = {};        // Empty if the holder needs a certificate.
  bool operator==(const Holder&) const = default;
};

// How clients with a password connect.
enum class Passwords : std::uint8_t { none, tls, plain };
constexpr auto enum_names(Passwords /*passwords*/) { return std::array{"none", "tls", "plain"}; }

struct Policy {
  std::map<std::string, Holder> users = {};  // By a password's name, or a certificate's.
  std::set<std::string> revoked = {};        // The serial numbers of certificates.
  Passwords passwords = Passwords::none;
  bool admits_tls_1_2 = false;  // It concerns the port for certificates.
  bool operator==(const Policy&) const = default;
};

// Passwords are random and long, so they need no slow hash.
std::string hash_of_password(std::string_view password);

// Writes the folder's policy under a higher version. Without `ca.key`, it has no signature and the
// lowest version, so only this machine uses it.
Status write_policy(const std::filesystem::path& folder, const Policy& policy);
// These do not check the signature.
Result<std::string> read_policy_text(const std::filesystem::path& file);
Result<Policy> decode_policy(std::string_view text);
Result<Policy> read_policy(const std::filesystem::path& folder);

// A later policy's version compares greater. It is empty for an empty text.
std::string policy_version(std::string_view text);

// The policy that a broker obeys: that of the folder, or the received one if it is later, and the
// folder's authority has signed it.
Result<Policy> current_policy(const std::filesystem::path& folder,
                              const std::filesystem::path& received);

}  // namespace hyps::certs

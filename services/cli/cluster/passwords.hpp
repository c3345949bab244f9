// The clients' passwords, in the authority's folder. Only its owner can read them, so that a
// command can print them again. The policy has their hashes.
#pragma once

#include <filesystem>
#include <map>
#include <string>
#include <vector>

#include "common/base/result.hpp"

namespace hyps::cli {

struct ClientPassword {
  std::string role;
  std::vector<std::string> models;  // Empty for all.
  std::string password;
};
using ClientPasswords = std::map<std::string, ClientPassword>;  // By name.

// It stays true after the last one has been revoked.
bool has_passwords(const std::filesystem::path& folder);
// A folder without the file has none.
Result<ClientPasswords> read_passwords(const std::filesystem::path& folder);
Status write_passwords(const std::filesystem::path& folder, const ClientPasswords& passwords);

}  // namespace hyps::cli

// Keys for the HTTP API. The hub stores only their hashes.
#pragma once

#include <string>
#include <vector>

#include "common/api/replies/json.hpp"

namespace hyps {

inline constexpr std::int64_t kDefaultHttpPort = 32168;
inline constexpr const char* kKeyRecords = "key/";

struct ApiKey {
  std::string hash;
  std::vector<std::string> models;  // Empty for all.

  [[nodiscard]] bool allows(const std::string& model) const {
    return models.empty() || std::ranges::count(models, model) > 0;
  }
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(ApiKey, hash, models)

std::string new_secret();
// Secrets are random and long, so they need no slow hash.
std::string hash_of_secret(const std::string& secret);

}  // namespace hyps

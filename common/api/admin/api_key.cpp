#include "common/api/admin/api_key.hpp"

#include <fmt/format.h>

#include "common/cluster/security/pseudonym.hpp"

namespace hyps {

std::string new_secret() {
  std::string secret = "hyps_";
  for (const char byte : seal::new_key().substr(0, 20)) {
    secret += fmt::format("{:02x}", static_cast<unsigned char>(byte));
  }
  return secret;
}

std::string hash_of_secret(const std::string& secret) { return seal::pseudonym("api key", secret); }

}  // namespace hyps

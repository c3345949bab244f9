#include "common/api/admin/api_key.hpp"

#include "common/base/encoding.hpp"
#include "common/cluster/security/pseudonym.hpp"

namespace hyps {

std::string new_secret() { return "hyps_" + to_hex(seal::new_key().substr(0, 20)); }

std::string hash_of_secret(const std::string& secret) { return seal::pseudonym("api key", secret); }

}  // namespace hyps

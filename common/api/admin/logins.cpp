#include "common/api/admin/logins.hpp"

#include <openssl/crypto.h>
#include <openssl/evp.h>

#include <algorithm>
#include <array>

#include "common/api/admin/api_key.hpp"
#include "common/base/encoding.hpp"
#include "common/cluster/runtime/process.hpp"
#include "common/cluster/security/pseudonym.hpp"

namespace hyps {
namespace {

// OWASP recommends these costs for 16 MB of memory.
Result<std::string> scrypt(const std::string& password, const std::string& salt) {
  constexpr std::uint64_t kCost = 1U << 14U;
  constexpr std::uint64_t kBlockSize = 8;
  constexpr std::uint64_t kRounds = 5;
  std::array<unsigned char, 32> hash{};
  if (EVP_PBE_scrypt(password.data(), password.size(),
                     reinterpret_cast<const unsigned char*>(salt.data()), salt.size(), kCost,
                     kBlockSize, kRounds, 0, hash.data(), hash.size()) != 1) {
    return Error{ErrorKind::overloaded, "there is too little memory to hash a password"};
  }
  return "scrypt:" + to_hex(hash);
}

}  // namespace

std::int64_t Logins::now_unix_ms() const {
  return runtime::now().steady.count() + hub_clock_offset_ms;
}

void Logins::keep_only(const std::string& authority) {
  std::erase_if(people, [&](const auto& one) { return one.second.authority != authority; });
}

const Login* Logins::login_of(const Session& session) const {
  const auto login = people.find(session.login);
  return login != people.end() && login->second.salt == session.salt ? &login->second : nullptr;
}

std::vector<std::string> Logins::sessions_of(const std::string& name) const {
  std::vector<std::string> hashes;
  for (const auto& [hash, session] : sessions) {
    if (session.login == name) hashes.push_back(hash);
  }
  std::ranges::sort(hashes, {},
                    [&](const auto& hash) { return sessions.at(hash).started_unix_ms; });
  return hashes;
}

std::string new_password() {
  // Each of these 32 characters is hard to mistake for another, and carries five bits.
  constexpr std::string_view kAlphabet = "abcdefghijkmnpqrstuvwxyz23456789";
  std::string password;
  for (const char byte : seal::new_key().substr(0, 16)) {
    if (password.size() % 5 == 4) password += '-';
    password += kAlphabet[static_cast<unsigned char>(byte) % kAlphabet.size()];
  }
  return password;
}

Result<Login> make_login(const std::string& role, const std::string& password,
                         const std::string& authority) {
  const std::string salt = new_secret();
  HYPS_TRY(const std::string hash, scrypt(password, salt));
  return Login{role, salt, hash, authority};
}

bool has_password(const Login& login, const std::string& password) {
  const auto hashed = scrypt(password, login.salt);
  if (!hashed) return false;
  const std::string& hash = *hashed;
  return hash.size() == login.hash.size() &&
         CRYPTO_memcmp(hash.data(), login.hash.data(), hash.size()) == 0;
}

}  // namespace hyps

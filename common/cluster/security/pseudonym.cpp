#include "common/cluster/security/pseudonym.hpp"

#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>

#include <algorithm>
#include <array>
#include <new>

#include "common/base/encoding.hpp"

namespace hyps::seal {

namespace {

constexpr char kMark = 'x';
constexpr std::string_view kDigits = "0123456789abcdef";
constexpr std::size_t kKeySize = 32;

}  // namespace

std::string pseudonym(std::string_view key, std::string_view name) {
  std::array<unsigned char, EVP_MAX_MD_SIZE> code{};
  const auto* bytes = reinterpret_cast<const unsigned char*>(name.data());
  if (HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()), bytes, name.size(), code.data(),
           nullptr) == nullptr) {
    throw std::bad_alloc();
  }
  return kMark + to_hex(code).substr(0, kPseudonymBytes - 1);
}

bool is_pseudonym(std::string_view text) {
  return text.size() == kPseudonymBytes && text.front() == kMark &&
         text.find_first_not_of(kDigits, 1) == std::string_view::npos;
}

std::string new_key() {
  std::string key(kKeySize, '\0');
  if (RAND_bytes(reinterpret_cast<unsigned char*>(key.data()), static_cast<int>(key.size())) != 1) {
    throw std::bad_alloc();
  }
  return key;
}

}  // namespace hyps::seal

#include "common/cluster/security/secure_digest.hpp"

#include <openssl/sha.h>

#include <array>
#include <new>

namespace hyps::seal {

Digest secure_digest_of(std::span<const std::byte> bytes) {
  std::array<unsigned char, SHA256_DIGEST_LENGTH> hash{};
  const auto* data = reinterpret_cast<const unsigned char*>(bytes.data());
  if (::SHA256(data, bytes.size(), hash.data()) == nullptr) throw std::bad_alloc();
  Digest digest;
  for (std::size_t i = 0; i < sizeof(digest.high); ++i) {
    digest.high = digest.high << 8U | hash.at(i);
    digest.low = digest.low << 8U | hash.at(sizeof(digest.high) + i);
  }
  return digest;
}

}  // namespace hyps::seal

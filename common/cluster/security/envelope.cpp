#include "common/cluster/security/envelope.hpp"

#include <openssl/evp.h>
#include <openssl/sha.h>

#include <array>
#include <memory>

#include "common/cluster/security/pseudonym.hpp"
#include "common/cluster/security/secret_box.hpp"

namespace hyps::seal {
namespace {

// An envelope is the public half of a key that is used once, and then the encrypted text.
constexpr std::size_t kCurveBytes = 32;

using CurveKey = std::unique_ptr<EVP_PKEY, void (*)(EVP_PKEY*)>;

const unsigned char* unsigned_bytes(std::string_view text) {
  return reinterpret_cast<const unsigned char*>(text.data());
}

// The key is derived, because the secret may have another use too.
CurveKey private_key_of(std::string_view secret) {
  if (secret.empty()) return {nullptr, EVP_PKEY_free};
  const std::string input = "envelope:" + std::string(secret);
  std::array<unsigned char, kCurveBytes> key{};
  ::SHA256(unsigned_bytes(input), input.size(), key.data());
  return {EVP_PKEY_new_raw_private_key(EVP_PKEY_X25519, nullptr, key.data(), key.size()),
          EVP_PKEY_free};
}

Result<SecretBox> shared_box(std::string_view secret, std::string_view public_key) {
  const CurveKey own = private_key_of(secret);
  const CurveKey other(EVP_PKEY_new_raw_public_key(EVP_PKEY_X25519, nullptr,
                                                   unsigned_bytes(public_key), public_key.size()),
                       EVP_PKEY_free);
  const std::unique_ptr<EVP_PKEY_CTX, void (*)(EVP_PKEY_CTX*)> context(
      own ? EVP_PKEY_CTX_new(own.get(), nullptr) : nullptr, EVP_PKEY_CTX_free);
  std::string shared(kCurveBytes, '\0');
  std::size_t size = shared.size();
  if (!context || !other || EVP_PKEY_derive_init(context.get()) <= 0 ||
      EVP_PKEY_derive_set_peer(context.get(), other.get()) <= 0 ||
      EVP_PKEY_derive(context.get(), reinterpret_cast<unsigned char*>(shared.data()), &size) <= 0)
    return invalid("the key is missing or malformed");
  return SecretBox(shared);
}

}  // namespace

Result<std::string> public_key_of(std::string_view secret) {
  const CurveKey key = private_key_of(secret);
  std::string bytes(kCurveBytes, '\0');
  std::size_t size = bytes.size();
  if (!key || EVP_PKEY_get_raw_public_key(key.get(), reinterpret_cast<unsigned char*>(bytes.data()),
                                          &size) <= 0)
    return invalid("the key is missing or malformed");
  return bytes;
}

Result<std::string> make_envelope(std::string_view public_key, std::string_view text) {
  const std::string secret = new_key();
  HYPS_TRY(const std::string sender, public_key_of(secret));
  HYPS_TRY(const SecretBox box, shared_box(secret, public_key));
  return sender + box.encrypt(text);
}

Result<std::string> open_envelope(std::string_view secret, std::string_view envelope) {
  HYPS_TRY(const SecretBox box, shared_box(secret, envelope.substr(0, kCurveBytes)));
  return box.decrypt(envelope.substr(kCurveBytes));
}

}  // namespace hyps::seal

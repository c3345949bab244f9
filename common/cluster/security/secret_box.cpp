#include "common/cluster/security/secret_box.hpp"

#include <openssl/evp.h>
#include <openssl/sha.h>

#include <memory>
#include <new>

#include "common/cluster/security/pseudonym.hpp"

namespace hyps::seal {
namespace {

// The format is nonce, tag and ciphertext. ChaCha20 is fast without AES instructions.
constexpr std::size_t kBoxNonceBytes = 12;
constexpr int kBoxTagBytes = 16;
constexpr std::size_t kBoxHeaderBytes = kBoxNonceBytes + kBoxTagBytes;

unsigned char* bytes_at(std::string& bytes, std::size_t offset = 0) {
  return reinterpret_cast<unsigned char*>(bytes.data() + offset);
}

std::string derive_key(const char* purpose, std::string_view secret) {
  std::string input = purpose + std::string(secret);
  std::string key(SHA256_DIGEST_LENGTH, '\0');
  ::SHA256(bytes_at(input), input.size(), bytes_at(key));
  return key;
}

// Encrypts or decrypts the message in place, and writes or checks its tag.
bool transform(std::string key, std::string& message, bool encrypts) {
  const std::unique_ptr<EVP_CIPHER_CTX, void (*)(EVP_CIPHER_CTX*)> owner(::EVP_CIPHER_CTX_new(),
                                                                         ::EVP_CIPHER_CTX_free);
  EVP_CIPHER_CTX* context = owner.get();
  unsigned char* tag = bytes_at(message, kBoxNonceBytes);
  unsigned char* body = bytes_at(message, kBoxHeaderBytes);
  int size = static_cast<int>(message.size() - kBoxHeaderBytes);
  return context != nullptr &&
         ::EVP_CipherInit(context, ::EVP_chacha20_poly1305(), bytes_at(key), bytes_at(message),
                          encrypts) > 0 &&
         (encrypts ||
          ::EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_SET_TAG, kBoxTagBytes, tag) > 0) &&
         ::EVP_CipherUpdate(context, body, &size, body, size) > 0 &&
         ::EVP_CipherFinal_ex(context, body, &size) > 0 &&
         (!encrypts ||
          ::EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_GET_TAG, kBoxTagBytes, tag) > 0);
}

}  // namespace

SecretBox::SecretBox(std::string_view secret)
    : name_key_(derive_key("names:", secret)), value_key_(derive_key("values:", secret)) {}

std::string SecretBox::pseudonym(std::string_view name) const {
  return hyps::seal::pseudonym(name_key_, name);
}

std::string SecretBox::encrypt(std::string_view text) const {
  std::string message = new_key().substr(0, kBoxHeaderBytes).append(text);
  if (!transform(value_key_, message, true)) throw std::bad_alloc();
  return message;
}

Result<std::string> SecretBox::decrypt(std::string_view bytes) const {
  std::string message(bytes);
  if (message.size() < kBoxHeaderBytes || !transform(value_key_, message, false)) {
    return Error{ErrorKind::corrupt, "the data is corrupt or was encrypted with another key"};
  }
  return message.substr(kBoxHeaderBytes);
}

}  // namespace hyps::seal
